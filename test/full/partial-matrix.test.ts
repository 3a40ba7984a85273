import { afterAll, beforeAll, describe, it } from 'vitest';
import { upFaultApp } from '../e2e/fault-apps.ts';
import { type FaultName, matrixCases, movingApp, PARTIAL_STEPS, START_FIRST_STEPS } from '../e2e/moves.ts';
import { must } from '../e2e/support.ts';

const APP = 'partialmatrix';

/** The app stays on its node, which the names of the faults call the old master. */
const FAULTS: FaultName[] = [
  'the step fails',
  'the coordinator dies',
  'the peer of the old master dies',
  'the machine of the old master is off',
];

const partialCases = matrixCases(FAULTS, PARTIAL_STEPS, [
  ['the peer of the old master dies', 'snapshot@old'],
  ['the machine of the old master is off', 'start@old'],
  ['the step fails', 'health@old'],
  ['the coordinator dies', 'acknowledge@third'],
]);
const startFirstCases = matrixCases(FAULTS, START_FIRST_STEPS, [
  ['the coordinator dies', 'commit@third'],
  ['the peer of the old master dies', 'retire@old'],
]);

let deployed: Awaited<ReturnType<typeof movingApp>>;
beforeAll(async () => {
  deployed = await movingApp(await upFaultApp(APP));
});
afterAll(() => deployed.end());

it.each(partialCases)('a partial deploy loses no write if %s at step %s', (fault, step) =>
  deployed.survivePartialDeploy(step, fault),
);

describe('with start-first', () => {
  beforeAll(async () => {
    const source = [deployed.app.http, '--branch', 'master', '--name', APP];
    await must('node3', 'covey', 'up', ...source, '--start-first', 'web', '--yes', '--wait');
  });

  it.each(startFirstCases)('a deploy loses no write if %s at step %s', (fault, step) =>
    deployed.survivePartialDeploy(step, fault),
  );
});

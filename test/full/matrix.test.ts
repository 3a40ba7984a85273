// Injects a fault at one step of an operation on an app with the defaults of `covey up`. The chosen cases
// break a part that the step needs. `npm run test:faults -- --of matrix` runs all combinations.
import { afterAll, beforeAll, describe, it } from 'vitest';
import { upFaultApp } from '../e2e/fault-apps.ts';
import {
  FAULTS,
  type FaultName,
  matrixCases,
  movingApp,
  PARTIAL_STEPS,
  START_FIRST_STEPS,
  STEPS,
} from '../e2e/moves.ts';
import { must } from '../e2e/support.ts';

const APP = 'upmatrix';

/** `uncommitted.test.ts` has the faults that separate the new master from the other nodes. */
const moveCases = matrixCases(
  Object.keys(FAULTS) as FaultName[],
  STEPS.filter((step) => step !== 'script@next'),
  [
    ['the disk of the new master is full', 'create@next'],
    ['the machine of the old master is off', 'stop@old'],
    ['the two ends do not reach each other', 'send@old'],
    ['the machine of the new master is off', 'start@next'],
    ['Consul loses its leader', 'commit@third'],
    ['the machine of the coordinator is off', 'acknowledge@third'],
  ],
);

/** In a deploy, the app stays on its node, which the names of the faults call the old master. */
const DEPLOY_FAULTS: FaultName[] = [
  'the step fails',
  'the coordinator dies',
  'the peer of the old master dies',
  'the machine of the old master is off',
];
const partialCases = matrixCases(DEPLOY_FAULTS, PARTIAL_STEPS, [
  ['the peer of the old master dies', 'snapshot@old'],
  ['the step fails', 'health@old'],
]);
const startFirstCases = matrixCases(DEPLOY_FAULTS, START_FIRST_STEPS, [
  ['the coordinator dies', 'commit@third'],
]);

let moving: Awaited<ReturnType<typeof movingApp>>;
beforeAll(async () => {
  moving = await movingApp(await upFaultApp(APP));
});
afterAll(() => moving.end());

it.each(moveCases)('a move loses no write if %s at step %s', (fault, step) => moving.survive(step, fault));

it.each(partialCases)('a partial deploy loses no write if %s at step %s', (fault, step) =>
  moving.survivePartialDeploy(step, fault),
);

describe('with start-first', () => {
  beforeAll(async () => {
    const source = [moving.app.http, '--branch', 'master', '--name', APP];
    await must('node3', 'covey', 'up', ...source, '--start-first', 'web', '--yes', '--wait');
  });

  it.each(startFirstCases)('a deploy loses no write if %s at step %s', (fault, step) =>
    moving.survivePartialDeploy(step, fault),
  );
});

import { afterAll, beforeAll, describe, it } from 'vitest';
import { upFaultApp } from '../e2e/fault-apps.ts';
import { type FaultName, movingApp, PARTIAL_STEPS, START_FIRST_STEPS } from '../e2e/moves.ts';
import { must } from '../e2e/support.ts';
import { casesOfShard } from '../sharding/shards.ts';

const APP = 'partialmatrix';

/** The app stays on its node, which the names of the faults call the old master. */
const FAULTS: FaultName[] = [
  'the step fails',
  'the coordinator dies',
  'the peer of the old master dies',
  'the machine of the old master is off',
];

const casesOf = <Step>(steps: readonly Step[]) =>
  casesOfShard(FAULTS.flatMap((fault) => steps.map((step) => [fault, step] as const)));

let deployed: Awaited<ReturnType<typeof movingApp>>;
beforeAll(async () => {
  deployed = await movingApp(await upFaultApp(APP));
});
afterAll(() => deployed.end());

it.each(casesOf(PARTIAL_STEPS))('a partial deploy loses no write if %s at step %s', (fault, step) =>
  deployed.survivePartialDeploy(step, fault),
);

describe('with start-first', () => {
  beforeAll(async () => {
    const source = [deployed.app.http, '--branch', 'master', '--name', APP];
    await must('node3', 'covey', 'up', ...source, '--start-first', 'web', '--yes', '--wait');
  });

  it.each(casesOf(START_FIRST_STEPS))('a deploy loses no write if %s at step %s', (fault, step) =>
    deployed.survivePartialDeploy(step, fault),
  );
});

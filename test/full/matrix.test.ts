import { afterAll, beforeAll, it } from 'vitest';
import { upFaultApp } from '../e2e/fault-apps.ts';
import { FAULTS, type FaultName, movingApp, STEPS } from '../e2e/moves.ts';
import { casesOfShard } from '../sharding/shards.ts';

const cases = (Object.keys(FAULTS) as FaultName[]).flatMap((fault) =>
  STEPS.filter((step) => step !== 'script@next').map((step) => [fault, step] as const),
);

let moving: Awaited<ReturnType<typeof movingApp>>;
beforeAll(async () => {
  moving = await movingApp(await upFaultApp('upmatrix'));
});
afterAll(() => moving.end());

it.each(casesOfShard(cases))('a move loses no write if %s at step %s', (fault, step) =>
  moving.survive(step, fault),
);

// Incidents of an app from `covey app deploy`, which has no automatic failover.
import { afterAll, beforeAll, it } from 'vitest';
import { deployFaultApp } from '../e2e/fault-apps.ts';
import { FAULTS, type FaultName, matrixCases, movingApp } from '../e2e/moves.ts';
import { SITUATIONS, type SituationName } from '../e2e/situations.ts';

let moving: Awaited<ReturnType<typeof movingApp>>;
beforeAll(async () => {
  moving = await movingApp(await deployFaultApp('situations'));
});
afterAll(() => moving.end());

it.each(Object.keys(SITUATIONS) as SituationName[])('an app loses no acknowledged write if %s', (situation) =>
  moving.endure(situation),
);

/** The fault matrix of `covey up` lacks this step, because its app has no update.sh. */
const scriptCases = matrixCases(Object.keys(FAULTS) as FaultName[], ['script@next'] as const, [
  ['the machine of the old master is off', 'script@next'],
]);

it.each(scriptCases)('a move loses no write if %s at step %s', (fault, step) => moving.survive(step, fault));

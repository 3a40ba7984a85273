import { afterAll, beforeAll, it } from 'vitest';
import { upFaultApp } from '../e2e/fault-apps.ts';
import { FAULTS, type FaultName, matrixCases, movingApp, STEPS } from '../e2e/moves.ts';

/** The chosen cases have each fault once, at a different step that needs the broken part. */
const cases = matrixCases(
  Object.keys(FAULTS) as FaultName[],
  STEPS.filter((step) => step !== 'script@next'),
  [
    ['the disk of the new master is full', 'create@next'],
    ['the peer of the old master dies', 'hold@old'],
    ['the machine of the old master is off', 'stop@old'],
    ['the two ends do not reach each other', 'send@old'],
    ['the peer of the new master dies', 'adopt@next'],
    ['the machine of the new master is off', 'start@next'],
    ['the step fails', 'health@next'],
    ['the new master is cut off', 'register@next'],
    ['Consul loses its leader', 'commit@third'],
    ['the machine of the coordinator is off', 'acknowledge@third'],
    ['the coordinator dies', 'clear@old'],
  ],
);

let moving: Awaited<ReturnType<typeof movingApp>>;
beforeAll(async () => {
  moving = await movingApp(await upFaultApp('upmatrix'));
});
afterAll(() => moving.end());

it.each(cases)('a move loses no write if %s at step %s', (fault, step) => moving.survive(step, fault));

import { afterAll, beforeAll, describe, it } from 'vitest';
import { deployFaultApp } from './fault-apps.ts';
import { type FaultName, movingApp, type StepName } from './moves.ts';

/** The matrix for `covey app deploy`: a fault of each participant, around the stop step. */
const CASES: [StepName, FaultName][] = [
  ['send-first@old', 'the disk of the new master is full'],
  ['stop@old', 'the peer of the old master dies'],
  ['adopt@next', 'the coordinator dies'],
  ['script@next', 'the machine of the old master is off'],
  ['start@next', 'Consul loses its leader'],
];

let moving: Awaited<ReturnType<typeof movingApp>>;
beforeAll(async () => {
  moving = await movingApp(await deployFaultApp('matrix'));
});
afterAll(() => moving.end());

describe('a move', () => {
  it.each(CASES)('loses no write if, at step %s, %s', (step, fault) => moving.survive(step, fault));
});

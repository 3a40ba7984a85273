import { expect, it } from 'vitest';
import { statusProblem } from '../../../../../src/cluster/status-reasons.ts';
import { diffObservations } from '../../../../../src/handlers/events/detect/diff.ts';
import { observation } from './observations.ts';

const late = (message: string) =>
  statusProblem('replica-late', { app: 'shop', node: 'n2', volume: 'db', message, fix: 'Check n2.' });

it('sends one event when a problem starts and one when it ends, although its message changes', () => {
  const observations = [[], [late('Late.')], [late('Late: no space.')], []].map((problems) =>
    observation({ problems }),
  );
  const events = observations.slice(1).map((now, at) => diffObservations(observations[at] ?? now, now));
  const details = { kind: 'replica', reason: 'replica-late', volume: 'db', subject: '' };
  const fields = { at: expect.any(Number), app: 'shop', node: 'n2', details };
  expect(events).toEqual([
    [{ ...fields, kind: 'problem.begun', text: 'Late. Check n2.' }],
    [],
    [{ ...fields, kind: 'problem.ended', text: 'No longer reported: Late: no space.' }],
  ]);
});

import { expect, it } from 'vitest';
import { delayField } from '../../../../src/engine/delays.ts';
import { describeWait } from '../../../../src/engine/operations/wait-report.ts';
import { waitText } from '../../../../src/lib/wait-text.ts';

const held = (kind, ms, result = undefined) => ({
  step: { node: 'node1', title: `${kind} it`, action: { kind, script: 'update.sh' } },
  ms,
  result,
});

it('names a container that ignores SIGTERM, and the fix', () => {
  const stop = held('stop', 10_450, delayField('stop-signal-ignored', ['worker', 'worker'], 10_400));
  const wait = describeWait(13_000, [held('drain', 50), stop, held('start', 2_500)]);
  expect(waitText(wait)).toBe(
    'Requests waited up to 13.0 s. Largest cause (10.4 s): service worker did not exit on the stop signal and had to be killed.',
  );
  expect(wait).toMatchObject({ services: ['worker'], fix: expect.stringContaining('`init: true`') });
});

it.each([
  ['healthcheck', 'start_interval', held('health', 30_000, delayField('healthcheck', ['db'], 30_000))],
  ['dependencies', 'depends_on', held('start', 30_000, delayField('dependencies', ['db'], 30_000))],
  ['in-flight-requests', 'cutover.drain', held('drain', 5_000)],
  ['script', 'covey run', held('script', 5_000)],
  ['transfer', 'transfer.rate', held('send', 5_000, { bytes: 500e6 })],
])('reports %s with a fix that mentions %s', (reason, fix, step) => {
  expect(describeWait(40_000, [held('stop', 300), step])).toMatchObject({
    reason,
    fix: expect.stringContaining(fix),
  });
});

it.each([
  ['a short step', held('drain', 400)],
  ['a step of an older peer', held('stop', 10_000)],
  ['a slow transfer of little data', held('send', 5_000, { bytes: 1e6 })],
  [
    'a restart that spent most of its time on the start',
    held('restart', 9_000, delayField('slow-stop', ['db'], 1_500)),
  ],
  [
    'a reason from a newer peer',
    held('stop', 9_000, { delay: { reason: 'new', services: ['db'], ms: 9_000 } }),
  ],
])('does not blame the app for %s', (_, step) => {
  expect(describeWait(11_000, [step])).toMatchObject({
    reason: 'step',
    services: [],
    fix: '',
    causeMs: step.ms,
  });
});

it('names the undo if it took longer than any step', () => {
  expect(describeWait(9_000, [held('health', 1_000)], 8_000)).toMatchObject({
    reason: 'undo',
    causeMs: 8_000,
  });
});

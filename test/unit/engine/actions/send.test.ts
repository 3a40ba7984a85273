import { expect, it } from 'vitest';
import { sendStep } from '../../../../src/engine/actions/send.ts';
import { yieldToEventLoop } from '../../../../src/lib/sleep.ts';

it.each([
  ['the last round of a move in parallel', 1, 4],
  ['the first copy one at a time', 5, 1],
])('sends the volumes of %s', async (_, rounds, expected) => {
  const counts = { running: 0, most: 0 };
  const handOff = async (volume) => {
    counts.most = Math.max(counts.most, ++counts.running);
    await yieldToEventLoop();
    counts.running--;
    return { snapshot: `${volume}@1`, bytes: 10 };
  };
  const action = { kind: 'send', volumes: ['a', 'b', 'c', 'd', 'e'], to: 'n2', rounds };
  const result = await sendStep.run({ handOff }, action, {
    report: () => undefined,
    mandate: { app: 'shop' },
  });
  expect(result).toMatchObject({ bytes: 50, snapshots: { a: 'a@1', e: 'e@1' } });
  expect(counts.most).toBe(expected);
});

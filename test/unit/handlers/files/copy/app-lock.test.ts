import { once } from 'node:events';
import { expect, test, vi } from 'vitest';
import { createStepTurns } from '../../../../../src/engine/guards/turns.ts';
import { createCopyLock } from '../../../../../src/handlers/files/copy/app-lock.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';

const { signal } = new AbortController();

test('a step of a later operation stops the copy, and runs only after its last write', async () => {
  const release = vi.fn(async () => undefined);
  const acquire = async () => ({ fence: 1, signal, release });
  const engine = fakeContext({ node: 'node1', kv: fakeKv(), acquire, performerFor: () => ({}) });
  const turns = createStepTurns();
  const withLock = createCopyLock({
    engine,
    turns,
    fences: { pass: async () => undefined },
    stopping: signal,
  });
  const events: string[] = [];
  const writing = Promise.withResolvers<void>();

  const copy = withLock({ app: 'shop', by: 'alice', signal, warn: vi.fn() }, async (lockSignal) => {
    writing.resolve();
    await once(lockSignal, 'abort');
    events.push('last write');
  });
  await writing.promise;
  await turns.take({ app: 'shop', fence: 2, undoes: false }, signal, async () => events.push('snapshot'));
  await copy;
  expect(events).toEqual(['last write', 'snapshot']);
  expect(release).toHaveBeenCalledOnce();
});

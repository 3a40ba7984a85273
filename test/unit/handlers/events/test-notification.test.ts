import { expect, it } from 'vitest';
import { testNotificationHandler } from '../../../../src/handlers/events/feature.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { fakePeers } from '../../../support/peers.ts';

const peer = fakePeers({
  TestNotification: async (node) => {
    if (node === 'n3') throw new Error('Connection refused');
    return { results: [{ node, receiver: 'remote', error: '', hint: '' }] };
  },
});
const handler = testNotificationHandler(
  { node: 'n1', memory: fakeMemory({ nodes: ['n1', 'n2', 'n3'].map((name) => ({ name })) }), peer },
  { sendTest: async () => [{ node: 'n1', receiver: 'local' }] },
);
const call = { signal: new AbortController().signal } as Parameters<typeof handler>[1];

it('every node sends a test message, and an unreachable node is a result', async () => {
  expect((await handler({ node: '' }, call)).results).toMatchObject([
    { node: 'n1', receiver: 'local' },
    { node: 'n2', receiver: 'remote' },
    { node: 'n3', error: expect.stringContaining('Connection refused') },
  ]);
});

it('only the named node sends a test message, and an unknown name fails', async () => {
  expect((await handler({ node: 'n2' }, call)).results).toMatchObject([{ node: 'n2' }]);
  await expect(handler({ node: 'n9' }, call)).rejects.toMatchObject({ code: 'not-found' });
});

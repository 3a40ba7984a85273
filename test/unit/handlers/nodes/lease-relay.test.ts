import { expect, it, vi } from 'vitest';
import { createConfirmationRequest } from '../../../../src/handlers/nodes/voters/lease-relay.ts';

it('asks the slave on a new connection only while the shared one does not respond', async () => {
  const { signal } = new AbortController();
  const shared = Promise.withResolvers();
  const close = vi.fn();
  const confirm = createConfirmationRequest({
    node: 'n1',
    nodes: async () => [{ name: 'n2', address: '127.0.0.1' }],
    olderNodes: () => [],
    connect: () => ({ call: () => shared.promise }),
    openConnection: () => ({ call: async () => ({ epoch: 'new' }), close }),
  });
  const first = confirm('n2', signal);
  expect(await confirm('n2', signal)).toBe('new');
  shared.resolve({ epoch: 'shared' });
  expect([await first, await confirm('n2', signal)]).toEqual(['shared', 'shared']);
  expect(close).toHaveBeenCalledOnce();
});

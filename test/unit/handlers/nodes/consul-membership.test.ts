import { expect, it } from 'vitest';
import { createMembership } from '../../../../src/handlers/nodes/membership.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';

const signal = new AbortController().signal;

/**
 * Sets up a node that records its actions in order. Consul's container may be missing, and Consul
 * may refuse to leave.
 */
function node({ inDocker = true, refuses = false } = {}) {
  const did: string[] = [];
  const membership = createMembership({
    members: {
      leave: async () => {
        did.push('Consul leaves');
        if (refuses) throw new CoveyError('denied', 'no token');
      },
      forceLeave: async (name, { forget }) => void did.push(`Consul expels ${name} ${forget}`),
    },
    engine: {
      container: async (name) => (inDocker ? ({ id: `id of ${name}` } as never) : undefined),
      setRestartPolicy: async (id, policy) => void did.push(`${id}: ${policy}`),
      removeContainer: async (id, options) => void did.push(`${id}: removed ${JSON.stringify(options)}`),
    },
    gossip: { leave: () => void did.push('gossip tells') },
    container: 'consul',
    logger: createLogger({ level: 'silent' }),
  });
  return { membership, did };
}

it("leaving disables the restart of Consul's container and then removes it", async () => {
  const { membership, did } = node();
  await membership.leave(signal);
  expect(did).toEqual([
    'id of consul: no',
    'Consul leaves',
    'gossip tells',
    'id of consul: removed {"force":true}',
  ]);
});

it('leaving works if Consul does not run in Docker', async () => {
  const { membership, did } = node({ inDocker: false });
  await membership.leave(signal);
  expect(did).toEqual(['Consul leaves', 'gossip tells']);
});

it('leaving restores the restart policy if Consul refuses to leave', async () => {
  const { membership, did } = node({ refuses: true });
  await expect(membership.leave(signal)).rejects.toMatchObject({ code: 'denied' });
  expect(did).toEqual(['id of consul: no', 'Consul leaves', 'id of consul: unless-stopped']);
});

it('removing another node expels it from Consul', async () => {
  const { membership, did } = node();
  await membership.remove('node4', { forget: true, signal });
  expect(did).toEqual(['Consul expels node4 true']);
});

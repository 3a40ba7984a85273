import { expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { lookAtFurther } from '../../../../src/handlers/apps/look.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';

const record = (master: string, nodes: string[]) =>
  parseRecord(
    'shop',
    JSON.stringify({
      repo_url: 'u',
      branch: 'b',
      master,
      balanced: { nodes, services: ['web'], hosts: [] },
    }),
  );
const found = {
  volumes: [],
  images: {},
  running: true,
  replicas: {},
  containers: [],
  holds: true,
  creates: false,
};

/** The nodes that were looked at; these do not answer, or fail otherwise. */
async function look({ silent = [], failing = [] }: { silent?: string[]; failing?: string[] } = {}) {
  const needed: Record<string, unknown> = {};
  const looked = await lookAtFurther({
    operation: {
      signal: new AbortController().signal,
      prepare: async (node, _title, action) => {
        if (action.kind === 'survey') needed[node] = action.host;
        if (silent.includes(node)) throw new CoveyError('unavailable', `${node} does not answer`);
        if (failing.includes(node)) throw new CoveyError('failed', `${node} fails`);
        return found;
      },
    },
    name: 'shop',
    old: record('n1', ['n1', 'n2', 'n5']),
    record: record('n2', ['n2', 'n1', 'n3', 'n4']),
    volumes: [],
    live: ['n1', 'n2', 'n3', 'n5'],
    host: { ports: [port('web'), port('db')], networks: [], external: [office('web'), office('db')] },
  });
  // Only where some of its services are to run has there to be room for them, and for these alone.
  for (const node of Object.keys(looked))
    expect(needed[node]).toEqual(
      ['n1', 'n3'].includes(node)
        ? { ports: [port('web')], networks: [], external: [office('web')] }
        : undefined,
    );
  return Object.keys(looked).toSorted();
}
const office = (service: string) => ({
  kind: 'network' as const,
  name: `office-${service}`,
  services: [service],
});
const port = (service: string) => ({ service, from: 81, to: 81, protocol: 'tcp', address: '' });

it('looks at all that have services of an app besides its master, or are to have them, and live', async () => {
  expect(await look()).toEqual(['n1', 'n2', 'n3', 'n5']);
});

it('passes over a node that does not answer, and no other failure', async () => {
  expect(await look({ silent: ['n3'] })).toEqual(['n1', 'n2', 'n5']);
  await expect(look({ failing: ['n3'] })).rejects.toThrow('n3 fails');
});

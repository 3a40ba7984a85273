import { expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { surveyAdditionalNodes } from '../../../../src/engine/operations/survey.ts';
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
const survey = {
  volumes: [],
  images: {},
  running: true,
  replicas: {},
  containers: [],
  holds: true,
  creates: false,
};

/** Returns the surveyed nodes. Nodes in `silent` are unreachable, and those in `failing` fail. */
async function surveyedNodes({ silent = [], failing = [] }: { silent?: string[]; failing?: string[] } = {}) {
  const needed: Record<string, unknown> = {};
  const surveys = await surveyAdditionalNodes({
    operation: {
      signal: new AbortController().signal,
      prepare: async (node, _title, action) => {
        if (action.kind === 'survey') needed[node] = action.host;
        if (silent.includes(node)) throw new CoveyError('unavailable', `${node} does not answer`);
        if (failing.includes(node)) throw new CoveyError('failed', `${node} fails`);
        return survey;
      },
    },
    name: 'shop',
    old: record('n1', ['n1', 'n2', 'n5']),
    record: record('n2', ['n2', 'n1', 'n3', 'n4']),
    volumes: [],
    live: ['n1', 'n2', 'n3', 'n5'],
    host: { ports: [port('web'), port('db')], networks: [], external: [office('web'), office('db')] },
  });
  // Host requirements are checked only on nodes that will run services, and only for those
  // services.
  for (const node of Object.keys(surveys))
    expect(needed[node]).toEqual(
      ['n1', 'n3'].includes(node)
        ? { ports: [port('web')], networks: [], external: [office('web')] }
        : undefined,
    );
  return Object.keys(surveys).toSorted();
}
const office = (service: string) => ({
  kind: 'network' as const,
  name: `office-${service}`,
  services: [service],
});
const port = (service: string) => ({ service, from: 81, to: 81, protocol: 'tcp', address: '' });

it('surveys every live node that is or will be an additional node of the app', async () => {
  expect(await surveyedNodes()).toEqual(['n1', 'n2', 'n3', 'n5']);
});

it('skips an unreachable node, but throws on any other failure', async () => {
  expect(await surveyedNodes({ silent: ['n3'] })).toEqual(['n1', 'n2', 'n5']);
  await expect(surveyedNodes({ failing: ['n3'] })).rejects.toThrow('n3 fails');
});

import { expect, it } from 'vitest';
import { type RecordUpdate, recordUpdateOf } from '../../../../../src/engine/operations/change.ts';
import type { AppOperation } from '../../../../../src/engine/operations/operation.ts';
import type { Plan } from '../../../../../src/engine/plan.ts';
import { deployRelease } from '../../../../../src/handlers/apps/deploy/deploy-release.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';
import { fakePeers } from '../../../../support/peers.ts';
import { full, identity, record, release } from '../../../engine/planner/cases.ts';

const HOST = 'shop.example.com';
const [volume = ''] = full(['db']);
const replica = { snapshot: `${volume}@2026-01-01T00:00:00.000000`, at: Date.UTC(2026, 0, 1) };
const app = { master: 'n1', slave: 'n2', volumes: ['db'], urls: [`https://${HOST}/shop`], domains: [HOST] };

/** Fails an app over from n1 to n2, with n3 as its new slave. Another app on n3 has the same host. */
async function failOver(replicas: object = { [volume]: replica }) {
  const kv = fakeKv();
  kv.write(`app/${identity.name}`, JSON.stringify(record(app, 'old')));
  const blog = record({ master: 'n3', urls: [`https://${HOST}/blog`], domains: [HOST] }, 'blog');
  // Requests with client certificates cannot be relayed.
  const caddyfile = `https://${HOST}/blog {\n\ttls {\n\t\tclient_auth {\n\t\t\tmode require\n\t\t}\n\t}\n}`;
  kv.write('app/blog', JSON.stringify({ ...blog, ct: {}, caddyfile }));
  const results: Record<string, unknown> = {
    fetch: { commit: 'c' },
    inspect: { ...release(app), domains: [HOST] },
    survey: {
      volumes: [],
      images: {},
      running: false,
      replicas,
      containers: [],
      holds: false,
      creates: false,
    },
  };
  const contacted: string[] = [];
  const executed: { plan?: Plan; update?: RecordUpdate } = {};
  const operation: AppOperation = {
    app: identity.name,
    requestId: 'new',
    signal: new AbortController().signal,
    dryRun: false,
    emit: () => undefined,
    repeated: () => undefined,
    prepare: async (node, _title, { kind }) => {
      contacted.push(`${kind}@${node}`);
      return results[kind];
    },
    forget: async () => undefined,
    execute: async (plan, _existing, change) =>
      void Object.assign(executed, { plan, update: recordUpdateOf(change) }),
  };
  const stateOf = (name: string) => (name === 'n1' ? 'failed' : 'alive');
  const deps = fakeContext({
    node: 'n2',
    kv,
    deployRoot: '/deploy',
    gossip: { states: () => new Map(), contacts: () => new Map() },
    members: async () =>
      ['n1', 'n2', 'n3'].map((name) => ({ name, address: '127.0.0.1', state: stateOf(name) })),
    peer: fakePeers({
      Hello: async (node) => {
        contacted.push(`Hello@${node}`);
        return {};
      },
    }),
  });
  await deployRelease(deps, operation, () => ({
    identity,
    commit: 'c',
    master: 'n2',
    slave: 'n3',
    update: false,
    images: null,
    data: { from: 'replicas' },
  }));
  return { contacted, ...executed };
}

it('a failover contacts only its new master before the plan runs', async () => {
  expect((await failOver()).contacted).toEqual(['fetch@n2', 'inspect@n2', 'survey@n2']);
});

it('a failover that splits a shared host gets a warning, and its claims are not checked again', async () => {
  const { plan, update } = await failOver();
  expect(plan?.warnings).toContainEqual(expect.objectContaining({ reason: 'host-split', subject: HOST }));
  expect([update?.record.master, update?.claims]).toEqual(['n2', undefined]);
});

it('a failover is refused if the new master has no copy of a volume', async () => {
  await expect(failOver({})).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining(volume),
  });
});

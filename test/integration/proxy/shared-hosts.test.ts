import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { MAINTENANCE_PREFIX } from '../../../src/app/keys.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import type { Applier } from '../../../src/proxy/applier.ts';
import { visitAt } from './direct-client.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';

const signal = AbortSignal.timeout(600_000);
const HOST = 'shop.example.com';
const ADMIN_HOST = 'admin.example.com';
const ADMIN_SITE = `\nhttps://${ADMIN_HOST} {\n\ttls {\n\t\tclient_auth {\n\t\t\tmode request\n\t\t}\n\t}\n\trespond admin\n}`;
const NAMES = ['n1', 'n2'] as const;
type Name = (typeof NAMES)[number];

let state: string;
let nodes: Record<Name, Node>;
let appliers: Applier[];
let index = 0;

beforeAll(async () => {
  state = await mkdtemp(join(tmpdir(), 'covey-shared-hosts-'));
  nodes = { n1: await startNode(), n2: await startNode() };
  appliers = NAMES.map((name) => nodeApplier(name, nodes[name], state));
});
afterAll(async () => {
  for (const node of Object.values(nodes ?? {})) await node.dispose();
  await rm(state, { recursive: true, force: true });
});

/**
 * Applies two apps on one host, with these masters. `front` serves the entire host, and `api`
 * serves `/api/*`. Each responds with its name. `api` asks for client certificates at another host, so the nodes
 * do not relay. relay.test.ts covers the apps that they do relay.
 */
async function applyMasters(masters: { front: Name; api: Name }, maintenance: string[] = []): Promise<void> {
  index += 1;
  const apps = Object.entries(masters).map(([name, master]) => {
    const path = name === 'api' ? '/api/*' : '';
    const record = {
      repo_url: `https://git.example.com/${name}`,
      branch: 'master',
      master,
      ip: nodes[master].address,
      domains: name === 'api' ? [HOST, ADMIN_HOST] : [HOST],
      caddyfile: `http://${HOST}${path}, https://${HOST}${path} {\n\trespond ${name}\n}${name === 'api' ? ADMIN_SITE : ''}`,
    };
    return { key: `app/${name}`, value: JSON.stringify(record), modifyIndex: index };
  });
  const members = NAMES.map((name) => ({ name, address: nodes[name].address }));
  const view = viewOf({ apps, members, maintenance: maintenance.map((name) => MAINTENANCE_PREFIX + name) });
  for (const applier of appliers) expect(await applier.apply(view, signal)).toEqual([]);
}

/** Expects the same bodies, or error statuses, for `/` and `/api/x` from each node and scheme. */
async function expectResponses(root: string | number, api: string | number): Promise<void> {
  for (const name of NAMES) {
    for (const scheme of ['http', 'https'] as const) {
      const get = async (path: string) => {
        const { status, body } = await visitAt(nodes[name].address, scheme, HOST, { path });
        return status === 200 ? body : status;
      };
      // Caddy issues certificates in the background.
      await expect
        .poll(() => Promise.all([get('/'), get('/api/x')]), { timeout: 20_000 })
        .toEqual([root, api]);
    }
  }
}

it.each([
  ['front', { front: 'n2', api: 'n1' }, 'front', 503],
  ['api', { front: 'n1', api: 'n2' }, 503, 'api'],
] as const)(
  "after a failover of %s alone it keeps its paths, and the other app's paths return 503",
  async (_, masters, root, api) => {
    await applyMasters({ front: 'n1', api: 'n1' });
    await expectResponses('front', 'api');
    await applyMasters(masters);
    await expectResponses(root, api);
  },
);

it.each([
  ['moves first', { front: 'n1', api: 'n2' }],
  ['moves last', { front: 'n2', api: 'n1' }],
] as const)('one app stays reachable while the other is in maintenance and %s', async (_, between) => {
  await applyMasters({ front: 'n1', api: 'n1' }, ['api']);
  await applyMasters(between, ['api']);
  await expectResponses('front', 503);
  await applyMasters({ front: 'n2', api: 'n2' });
  await expectResponses('front', 'api');
});

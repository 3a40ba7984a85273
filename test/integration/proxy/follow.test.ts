import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { until } from '../../../lab/run.ts';
import { createServedRoutes } from '../../../src/cluster/served.ts';
import { openSourcesCache, watchSources } from '../../../src/cluster/sources.ts';
import { createKv } from '../../../src/consul/kv.ts';
import { createConsulMembers } from '../../../src/consul/members.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { createApplier } from '../../../src/proxy/applier.ts';
import { createGoodPartsStore } from '../../../src/proxy/good-parts.ts';
import { createProxyRoutes } from '../../../src/proxy/routes.ts';
import { startConsul, type TestConsul } from '../../support/consul.ts';
import { type Node, startNode } from './support.ts';

const logger = createLogger({ level: 'silent' });
const shutdown = new AbortController();
let node: Node;
let consul: TestConsul;
let state: string;
let following: Promise<void>;

beforeAll(async () => {
  [node, consul] = await Promise.all([startNode(), startConsul()]);
  state = await mkdtemp(join(tmpdir(), 'covey-follow-'));
  const applier = createApplier({
    node: 'n1',
    caddy: node.caddy,
    haproxy: node.haproxy,
    settings: { internalCa: true },
    goodParts: createGoodPartsStore(state, logger),
  });
  const deps = { applier, served: createServedRoutes(), lastKnown: openSourcesCache(state, logger), logger };
  const routes = createProxyRoutes({ node: 'n1', ...deps, signal: shutdown.signal });
  const [kv, members] = [createKv(consul.client), createConsulMembers(consul.client)];
  for (let index = 0; index < 100; index++)
    await put(`app/foo${index}`, JSON.stringify(record(`foo${index}`)));
  following = watchSources({ kv, members, logger }, shutdown.signal, routes.update);
  await until(async () => (await responseOf('foo0'))[1] === 'foo0' || undefined, {
    timeout: 20_000,
    every: 50,
    describe: () => 'the apps are not served',
  });
}, 120_000);
afterAll(async () => {
  shutdown.abort();
  await following;
  await consul.stop();
  await node.dispose();
  await rm(state, { recursive: true, force: true });
});

const record = (name: string, text = name) => ({
  repo_url: `https://git.example.com/${name}`,
  branch: 'master',
  master: 'n1',
  ip: '192.0.2.7',
  domains: [`${name}.example.com`],
  caddyfile: `http://${name}.example.com {\n\trespond "${text}"\n}`,
});
/** Writes a Consul key directly, as an operator would. */
const put = (key: string, value: string) =>
  fetch(`http://${consul.host}:${consul.port}/v1/kv/${key}`, { method: 'PUT', body: value });
const remove = (key: string) =>
  fetch(`http://${consul.host}:${consul.port}/v1/kv/${key}`, { method: 'DELETE' });
const responseOf = async (name: string) => {
  const { status, body } = await node.visit(`${name}.example.com`, '/any/path');
  return [status, status === 200 ? body : ''];
};
const withinSecond = { timeout: 1_000, interval: 20 };
/** Retry, because other tests may briefly keep the machine busy. */
const withRetries = { retry: 2 };

it.each([
  ['', 'foo1'],
  ['since Monday', 'foo2'],
  ['{"any": ["thing"]}', 'foo3'],
  ['false', 'foo4'],
])(
  'applies and removes a maintenance key within a second, whatever its value: %j',
  withRetries,
  async (value, app) => {
    await put(`maintenance/${app}`, value);
    await expect.poll(() => responseOf(app), withinSecond).toEqual([503, '']);
    expect(await responseOf('foo5')).toEqual([200, 'foo5']);
    await remove(`maintenance/${app}`);
    await expect.poll(() => responseOf(app), withinSecond).toEqual([200, app]);
  },
);

it(
  'applies an edited record within a second, and ignores one that is not valid JSON',
  withRetries,
  async () => {
    await put('app/foo6', JSON.stringify(record('foo6', 'edited')));
    await expect.poll(() => responseOf('foo6'), withinSecond).toEqual([200, 'edited']);
    await put('app/foo6', '{"repo_url": ');
    await put('app/foo7', JSON.stringify(record('foo7', 'edited')));
    await expect.poll(() => responseOf('foo7'), withinSecond).toEqual([200, 'edited']);
    expect(await responseOf('foo6')).toEqual([200, 'edited']);
  },
);

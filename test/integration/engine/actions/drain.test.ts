import { afterAll, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { countConnectionsTo } from '../../../../src/docker/connections.ts';
import { createDockerEngine } from '../../../../src/docker/engine.ts';
import { createDrainStep, waitUntilDrained } from '../../../../src/engine/actions/drain.ts';
import { renderCaddy } from '../../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../../src/render/haproxy/config.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { type Node, startNode } from '../../proxy/support.ts';
import { type AppContainer, NETWORK, PORT, startApp } from '../app-container.ts';

const HOST = 'shop.example.com';
const engine = createDockerEngine();
const signal = AbortSignal.timeout(600_000);
let node: Node;
let app: AppContainer;

beforeAll(async () => {
  // As on a real node, the servers of the previous configuration keep running for a moment.
  node = await startNode({ network: NETWORK, leaving: 500 });
  app = await startApp();
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [] });
  await node.haproxy.apply({ config, map: new Map([[HOST, 'node-n1']]) }, signal);
  await vi.waitFor(async () => expect(await app.ask('/')).toBe('0'), 30_000);
}, 300_000);
afterAll(async () => {
  await app?.remove();
  await node?.dispose();
});
beforeEach(() => serve(`reverse_proxy ${app.address}:${PORT}`));

/** Loads a Caddy configuration in which `body` handles the app's requests. */
async function serve(body: string): Promise<void> {
  const caddyfile = `http://${HOST} {\n ${body}\n}`;
  const apps = [{ name: 'shop', master: 'n1', caddyfile, maintenance: false }];
  await node.caddy.load(renderCaddy({ node: 'n1', apps, settings: { internalCa: true } }), signal);
  await node.caddy.idle();
}

/**
 * The two ways to drain: by Caddy's request counts while new requests are held, or by its
 * connections after it has loaded a configuration that routes elsewhere.
 */
const WAYS = {
  'by the request counts of Caddy': createDrainStep(NETWORK),
  'by its connections': undefined,
} as const;
type Way = keyof typeof WAYS;
const ways = Object.keys(WAYS) as Way[];

async function startDrain(way: Way, timeoutMs: number) {
  const reported: string[] = [];
  const deps = {
    engine,
    caddyContainer: node.settings.caddyContainer,
    proxiesIdle: node.caddy.idle,
    caddyRequests: node.caddy.requests,
    cutover: { hold: 30_000, drain: timeoutMs },
  } as unknown as StepFakes;
  const { project } = app;
  const report = (detail: string) => void reported.push(detail);
  const options = { signal, report, mandate: { app: 'shop', fence: 1, operation: 'o' } };
  const wait = async () => {
    const step = WAYS[way];
    if (step) return step.run(deps, { kind: 'drain', project, sites: [] }, options);
    await serve('respond wait');
    return waitUntilDrained(deps, { project, network: NETWORK }, options);
  };
  const state = { ended: false };
  const finished = wait().then(() => {
    state.ended = true;
  });
  return { reported, state, ending: finished };
}

const connections = async () => {
  const { stdout } = await engine.exec(node.settings.caddyContainer, ['cat', '/proc/net/tcp']);
  return countConnectionsTo(stdout, [app.address]);
};

it.each(ways)('waits for a request in flight, which gets its response: %s', async (way) => {
  const slow = node.visit(HOST, '/slow');
  await expect.poll(() => app.ask('/'), { timeout: 10_000 }).toBe('1');
  const { reported, state, ending: finished } = await startDrain(way, 60_000);
  await expect.poll(() => reported, { timeout: 10_000 }).toEqual(['1 in flight']);
  expect(state.ended).toBe(false);
  await app.ask('/go');
  expect(await slow).toMatchObject({ status: 200, body: 'slow' });
  await finished;
  expect(reported).toEqual(['1 in flight']);
});

it.each(ways)('does not wait for an idle keep-alive connection: %s', async (way) => {
  await node.visit(HOST);
  expect(await connections()).toBe(1);
  const { reported, ending: finished } = await startDrain(way, 60_000);
  await finished;
  expect(reported).toEqual([]);
  expect(await connections()).toBe(way === 'by its connections' ? 0 : 1);
});

it.each(ways)('stops waiting for a request that exceeds the timeout: %s', async (way) => {
  const slow = node.visit(HOST, '/slow');
  await expect.poll(() => app.ask('/'), { timeout: 10_000 }).toBe('1');
  const { reported, ending: finished } = await startDrain(way, 900);
  await finished;
  expect(reported.at(-1)).toBe('timed out with 1 still in flight');
  await app.ask('/go');
  await slow;
});

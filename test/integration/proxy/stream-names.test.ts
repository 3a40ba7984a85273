import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { run } from '../../../lab/run.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { createDrainStep, waitUntilDrained } from '../../../src/engine/actions/drain.ts';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import type { StepFakes } from '../../support/steps.ts';
import { openEvents, openSlow, type Wire } from './streams.ts';
import { type Node, startNode } from './support.ts';

const HOST = 'shop.example.com';
const project = `covey-test-${randomBytes(3).toString('hex')}`;
const container = `${project}-Web-1`;
/** A user-defined network like `cluster_default`, on which Docker's DNS resolves names. */
const network = `${project}-net`;
/**
 * A server that sends the first half of each `/slow` response, and the rest when `/go` is
 * requested.
 */
const SERVER = `
const waiting = [];
require('node:http').createServer(({ url, headers }, response) => {
  if (url === '/host') return response.end(headers.host);
  if (url === '/go') for (const one of waiting.splice(0)) one.end('second half');
  if (url === '/go') return response.end();
  response.write(url === '/slow' ? 'first half' : 'ready');
  if (url === '/slow') waiting.push(response);
}).listen(8080, '0.0.0.0');
`;
/**
 * The timeout of a drain that is expected to time out. A busy machine must manage at least one poll
 * within it, and each poll starts a process in Caddy's container.
 */
const DRAIN_TIMEOUT_MS = 3_000;
const engine = createDockerEngine();
const signal = AbortSignal.timeout(600_000);
const wires: Wire[] = [];
let node: Node;

beforeAll(async () => {
  await run(['docker', 'network', 'create', network]);
  node = await startNode({ network, leaving: 500 });
  await run([
    ...['docker', 'run', '--detach', '--name', container, '--network', network],
    ...['--label', `com.docker.compose.project=${project}`, '--label', 'com.docker.compose.oneoff=False'],
    ...['--entrypoint', 'node', 'node:26-trixie-slim', '-e', SERVER],
  ]);
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [] });
  await node.haproxy.apply({ config, map: new Map([[HOST, 'node-n1']]) }, signal);
}, 300_000);
afterAll(async () => {
  for (const wire of wires) wire.close();
  await engine.removeContainer(container, { force: true });
  await node?.dispose();
  await run(['docker', 'network', 'rm', network]);
});

async function serve(body: string): Promise<void> {
  const app = { name: 'shop', master: 'n1', caddyfile: `http://${HOST} {\n ${body}\n}`, maintenance: false };
  const apps = [{ ...app, containers: [container] }];
  await node.caddy.load(renderCaddy({ node: 'n1', apps, settings: { internalCa: true } }), signal);
  await node.caddy.idle();
}

/**
 * Runs a drain, and returns its progress messages and its duration in milliseconds. It waits either
 * for the requests that Caddy reports or for the connections of an old configuration.
 */
async function runDrain(
  by: 'requests' | 'connections',
  timeoutMs: number,
  caddyRequests = node.caddy.requests,
) {
  const messages: string[] = [];
  const deps = {
    engine,
    caddyRequests,
    caddyContainer: node.settings.caddyContainer,
    proxiesIdle: node.caddy.idle,
    cutover: { hold: 30_000, drain: timeoutMs },
  } as unknown as StepFakes;
  const report = (detail: string) => void messages.push(detail);
  const options = { signal, report, mandate: { app: 'shop', fence: 1, operation: 'o' } };
  const startedAt = performance.now();
  if (by === 'requests')
    await createDrainStep(network).run(deps, { kind: 'drain', project, sites: [] }, options);
  else await waitUntilDrained(deps, { project, network }, options);
  return { progress: messages, took: performance.now() - startedAt };
}

const open = async (opening: Promise<Wire>) => {
  const wire = await opening;
  wires.push(wire);
  return wire;
};

it("counts a stream separately by dialling the container's name with a trailing dot, which the app does not see", async () => {
  await serve(`reverse_proxy http://${container}:8080`);
  const accept = { accept: 'text/event-stream' };
  await vi.waitFor(async () => {
    for (const headers of [{}, accept])
      expect(await node.visit(HOST, '/host', 'GET', headers)).toMatchObject({ status: 200, body: HOST });
  }, 30_000);
  const port = await node.port(80);
  await open(openEvents(port, HOST, false, 'ready'));
  const slow = await open(openSlow(port, HOST, false));
  const dialled = async () => {
    const requests = await node.caddy.requests(signal);
    const own = requests.filter(({ host }) => host === container.toLowerCase());
    return Object.fromEntries(own.map(({ kind, count }) => [kind, count]));
  };
  // Caddy counts each by the host that it dialled, although all apps share the proxy.
  expect(await dialled()).toEqual({ requests: 1, streams: 1 });
  const timedOut = 'timed out with 1 still in flight';
  expect((await runDrain('requests', DRAIN_TIMEOUT_MS)).progress.at(-1)).toBe(timedOut);
  // Caddy still reports both after the configuration that dialled them has been replaced.
  await serve('respond wait');
  expect(await dialled()).toEqual({ requests: 1, streams: 1 });
  for (const by of ['requests', 'connections'] as const)
    expect((await runDrain(by, DRAIN_TIMEOUT_MS)).progress.at(-1)).toBe(timedOut);
  const rest = slow.exchange('', 'second half');
  await engine.exec(container, ['node', '-e', 'fetch("http://127.0.0.1:8080/go")']);
  await rest;
  for (const by of ['requests', 'connections'] as const) {
    const { progress, took } = await runDrain(by, 60_000);
    expect(progress).toEqual([]);
    expect(took).toBeLessThan(2_500);
  }
});

it('a drain also waits for streams if Caddy does not report its in-flight requests', async () => {
  const failingRequests = async () => {
    throw new Error('no answer');
  };
  const { progress, took } = await runDrain('connections', 1_000, failingRequests);
  expect(progress.at(-1)).toBe('timed out with 1 still in flight');
  expect(took).toBeGreaterThanOrEqual(900);
});

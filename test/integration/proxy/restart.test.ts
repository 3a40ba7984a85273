import { afterAll, beforeAll, expect, it } from 'vitest';
import { run, until } from '../../../lab/run.ts';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { type Scheme, visitAt } from './direct-client.ts';
import { openSlow, openWebsocket, streamUpstream } from './streams.ts';
import { type Node, startNode } from './support.ts';
import type { Upstream } from './upstream.ts';

const signal = AbortSignal.timeout(300_000);
const HOST = 'a.example.com';

let node: Node;
let app: Upstream;
beforeAll(async () => {
  node = await startNode({ leaving: 500 }); // The grace period of a real node.
  app = await streamUpstream();
  const caddyfile = `http://${HOST}, https://${HOST} {\n\treverse_proxy ${app.address}\n}`;
  const site = { name: 'foo', master: 'n1', caddyfile, maintenance: false };
  await node.caddy.load(renderCaddy({ node: 'n1', apps: [site], settings: { internalCa: true } }), signal);
  const config = renderHaproxy({ node: 'n1', members: [{ name: 'n1', address: '192.0.2.7' }], apps: [] });
  await node.haproxy.apply({ config, map: new Map([[HOST, 'node-n1']]) }, signal);
  // Caddy issues the certificate in the background.
  const isServed = async () => (await visit('https')) === 200 || undefined;
  await until(isServed, { timeout: 20_000, every: 100, describe: () => 'HTTPS is not available' });
});
afterAll(async () => {
  await node?.dispose();
  app?.close();
});

/** Returns the status of a request, or its error message. */
const visit = (scheme: Scheme): Promise<number | string> =>
  visitAt(node.address, scheme, HOST, { timeoutMs: 40_000 }).then(
    ({ status }) => status,
    ({ message }: Error) => message,
  );

/** Opens a WebSocket and an unfinished response. Returns a function that closes both. */
async function openLongLived() {
  const port = await node.port(80);
  const wires = [await openWebsocket(port, HOST, false), await openSlow(port, HOST, false)];
  return () => {
    for (const wire of wires) wire.close();
  };
}

it('requests that arrive while Caddy restarts succeed, even if long-lived connections are open', async () => {
  const closeLongLived = await openLongLived();
  const before = (
    await run(['docker', 'inspect', '--format', '{{.State.StartedAt}}', node.settings.caddyContainer])
  ).trim();
  let isOver = false;
  const results: Record<Scheme, (number | string)[]> = { http: [], https: [] };
  const clients = (['http', 'https'] as const).map(async (scheme) => {
    while (!isOver) results[scheme].push(await visit(scheme));
  });
  await run(['docker', 'restart', node.settings.caddyContainer]);
  await Promise.all((['http', 'https'] as const).map((scheme) => expect(visit(scheme)).resolves.toBe(200)));
  isOver = true;
  await Promise.all(clients);
  closeLongLived();
  const after = (
    await run(['docker', 'inspect', '--format', '{{.State.StartedAt}}', node.settings.caddyContainer])
  ).trim();
  expect(after).not.toBe(before);
  for (const statuses of Object.values(results)) expect(new Set(statuses)).toEqual(new Set([200]));
});

it('HAProxy exits without being killed when its container is stopped, even if connections are open', async () => {
  const closeLongLived = await openLongLived();
  const { haproxyContainer } = node.settings;
  await run(['docker', 'stop', haproxyContainer]);
  closeLongLived();
  // Exit status 137 would mean that Docker killed HAProxy after the stop timeout.
  const exited = await run(['docker', 'inspect', '--format', '{{.State.ExitCode}}', haproxyContainer]);
  expect(Number(exited)).not.toBe(137);
  await node.start('haproxy');
  expect(await visit('http')).toBe(200);
});

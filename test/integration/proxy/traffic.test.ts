import { afterAll, beforeAll, expect, it } from 'vitest';
import { readApp } from '../../../src/cluster/view.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { USAGE_RANGES } from '../../../src/handlers/metrics/usage/ranges.ts';
import { createTrafficCounter } from '../../../src/handlers/metrics/usage/traffic-counter.ts';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { type Node, startNode } from './support.ts';

const APP = 'shop_main.11111';
const view = { apps: [readApp(APP, JSON.stringify({ repo_url: 'r', branch: 'main', master: 'n1' }), 1)] };
const HOST = 'a.example.com';
const { signal } = new AbortController();
let node: Node;
beforeAll(async () => {
  node = await startNode();
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [] });
  await node.haproxy.apply({ config, map: new Map([[HOST, 'node-n1']]) }, signal);
  const caddyfile = `http://${HOST} {\n\trespond /broken 500\n\tlog audit {\n\t\toutput stdout\n\t}\n}`;
  const app = { name: APP, master: 'n1', caddyfile, maintenance: false };
  await node.caddy.load(renderCaddy({ node: 'n1', apps: [app], settings: { internalCa: true } }), signal);
});
afterAll(() => node.dispose());

it("counts requests and errors from Caddy's access log, even if the site has its own log", async () => {
  const engine = createDockerEngine();
  const container = await engine.container(node.settings.caddyContainer);
  const traffic = createTrafficCounter({
    caddy: () => container,
    engine,
    view: () => view,
  });
  for (const path of ['/', '/', '/broken']) await node.visit(HOST, path);
  const counts = async () => {
    await traffic.readLog(signal);
    return traffic
      .of({ app: APP, owner: '' }, USAGE_RANGES.day, Date.now())
      .map(({ requests, errors }) => [requests.at(-1), errors.at(-1)]);
  };
  // A line appears in Docker's log a moment after Caddy writes it.
  await expect.poll(counts).toEqual([[3, 1]]);
  await node.visit(HOST);
  await expect.poll(counts).toEqual([[4, 1]]);
  expect(traffic.of({ app: APP, owner: '' }, USAGE_RANGES.day, Date.now())).toMatchObject([{ host: HOST }]);
});

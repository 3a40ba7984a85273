import { once } from 'node:events';
import { rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { divertMarkerName, stayMarkerName } from '../../../src/proxy/cutover/diversions.ts';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { HOLD_RELEASED_STATUS, holdId, holdSocket } from '../../../src/render/haproxy/hold.ts';
import { type Node, startNode } from './support.ts';

const signal = AbortSignal.timeout(120_000);
const app = 'foo_master';
const host = 'a.example.com';
let node: Node;
beforeAll(async () => {
  node = await startNode();
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [] });
  await node.haproxy.apply({ config, map: new Map([[host, 'node-n1']]) }, signal);
  const apps = [
    { name: app, master: 'n1', caddyfile: `http://${host} {\nrespond ok\n}`, maintenance: false },
  ];
  await node.caddy.load(renderCaddy({ node: 'n1', apps, settings: { internalCa: true } }), signal);
  for (const name of [divertMarkerName, stayMarkerName])
    await writeFile(join(node.run, name(holdId(app))), '');
}, 120_000);
afterAll(() => node?.dispose());

it.each([
  { failures: 0, status: 200, attempts: 1 },
  { failures: 3, status: 200, attempts: 4 },
  { failures: 4, status: 503, attempts: 4 },
])(
  'a held request gets $status after $failures subrequests fail, as when the peer exits',
  async ({ failures, status, attempts }) => {
    let subrequests = 0;
    const peer = createServer((_, response) => {
      subrequests += 1;
      response.writeHead(subrequests > failures ? HOLD_RELEASED_STATUS : 502).end();
    });
    const path = holdSocket(node.run, holdId(app), 'http');
    await once(peer.listen(path), 'listening');
    try {
      expect((await node.visit(host)).status).toBe(status);
      expect(subrequests).toBe(attempts);
    } finally {
      peer.close();
      await rm(path, { force: true });
    }
  },
);

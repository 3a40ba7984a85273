import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { type Node, startNode } from './support.ts';

export const HOST = 'calm.example.com';
export const BODY = 'all is well '.repeat(100);

/**
 * Starts a node whose HAProxy routes to the site, and whose Caddy keeps its old servers up as long
 * as on a real node.
 */
export async function startStableNode(signal: AbortSignal): Promise<Node> {
  const node = await startNode({ leaving: 500 });
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [] });
  await node.haproxy.apply({ config, map: new Map([[HOST, 'node-n1']]) }, signal);
  return node;
}

/**
 * Renders a Caddyfile with the unchanged app under test and a second app that differs for each
 * `number`.
 */
export const caddyfileVersion = (number: number) => {
  const site = (host: string, body: string) =>
    `http://${host}, https://${host} {\n\trespond ${JSON.stringify(body)}\n}`;
  const app = (name: string, caddyfile: string) => ({ name, master: 'n1', caddyfile, maintenance: false });
  const apps = [app('calm', site(HOST, BODY)), app('restless', site(`at${number}.example.com`, 'x'))];
  return renderCaddy({ node: 'n1', apps, settings: { internalCa: true } });
};

// WordPress behind a tunnel, in a cluster whose ports 80 and 443 are closed. The tests run in order.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ensureNetwork } from '../../../lab/containers.ts';
import * as lab from '../../../lab/lab.ts';
import { readLog } from '../../e2e/container-log.ts';
import { covey, eventually, must, NODES, requestVia, runOn } from '../../e2e/support.ts';
import { removeApp } from '../../e2e/up/laptop.ts';
import { browser } from '../../real-apps/browser.ts';
import { FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { WORDPRESS_HOST as HOST, wordpressClient } from '../../real-apps/wordpress/client.ts';
import { type Edge, startEdge } from './edge.ts';

const CLOSED_PORT_RULES = ['80', '443'].map((port) => [
  ...['INPUT', '!', '-i', 'lo', '-p', 'tcp', '--dport', port],
  ...['-j', 'REJECT', '--reject-with', 'tcp-reset'],
]);

const startedAt = new Date().toISOString();
const press = useDeployment('wordpress', 'press');
const addresses = new Map<string, string>();
let edge: Edge;

const viaTunnel: typeof requestVia = (node, request) => edge.send(addresses.get(node) ?? '', request);

async function expectAllConnectedWith(token: string): Promise<void> {
  await expect.poll(() => edge.nodesWith(token), { timeout: 30_000 }).toEqual([...addresses.values()].sort());
}

async function clean(): Promise<void> {
  for (const node of NODES)
    for (const rule of CLOSED_PORT_RULES)
      while ((await runOn(node, ['iptables', '-w', '-C', ...rule])).exitCode === 0)
        await must(node, 'iptables', '-w', '-D', ...rule);
  await covey('node1', 'cluster', 'config', 'remove', 'edge.trusted'); // It need not be set.
  await removeApp('tunnel');
}

beforeAll(async () => {
  await clean();
  edge = await startEdge(`${await ensureNetwork()}.1`, HOST);
  for (const node of NODES) {
    addresses.set(node, await lab.address(node));
    for (const rule of CLOSED_PORT_RULES) await must(node, 'iptables', '-w', '-I', ...rule);
  }
});
afterAll(async () => {
  await clean();
  edge?.close();
});

it('runs the connector on every node, with its token, after `covey up`', async () => {
  const variables = `EDGE=${edge.endpoint}\nTUNNEL_TOKEN=first-token\n`;
  await press.laptop.write('tunnel', { '.env': variables }, 'test/full/tunnel/connector');
  await press.laptop.covey('tunnel', 'cluster', 'config', 'set', 'edge.trusted', '127.0.0.1');
  await press.laptop.covey('tunnel', 'up', '--name', 'tunnel', '--yes');
  await expectAllConnectedWith('first-token');
});

it('serves WordPress with https:// URLs through every connector, and redirects plain HTTP', async () => {
  await press.covey('up', '--domain', HOST, ...FIRST_PLACEMENT);
  const site = await browser(HOST, viaTunnel);
  const setUpUrl = `https://${HOST}/wp-admin/install.php`;
  for (const node of NODES) {
    await expect(requestVia(node, { host: HOST })).rejects.toThrow('ECONNREFUSED');
    await eventually(
      () => site.visit(node, '/'),
      ({ headers }) => headers.location === setUpUrl,
    );
    const { status, headers } = await viaTunnel(node, { host: HOST, path: '/?p=1' });
    expect([status, headers.location]).toEqual([308, `https://${HOST}/?p=1`]);
  }
  press.connect(await wordpressClient(site));
});

it("logs the client's address instead of the connector's", async () => {
  const log = await readLog('node1', { container: 'covey-caddy', since: startedAt });
  expect(edge.clientAddress()).not.toBe('127.0.0.1');
  expect(log).toContain(`"client_ip":"${edge.clientAddress()}"`);
});

it('fails no request in a move', async () => {
  await press.expectNoFailedRequest('move behind a tunnel', () =>
    press.covey('move', 'press', '--to', 'node2'),
  );
});

it('replaces every connector when the token changes', async () => {
  await press.laptop.covey('tunnel', 'env', 'set', 'tunnel', 'TUNNEL_TOKEN=second-token');
  await expectAllConnectedWith('second-token');
  await expect.poll(() => edge.nodesWith('first-token')).toEqual([]);
  await press.client.verify?.();
});

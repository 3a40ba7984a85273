import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createFirewallNeeds } from '../../../../src/handlers/nodes/network/firewall-needs.ts';
import { firewallChecks } from '../../../../src/handlers/nodes/network/node-network.ts';
import { writeIfChanged } from '../../../../src/lib/files.ts';
import { renderHaproxy } from '../../../../src/render/haproxy/config.ts';
import { publicAppPorts } from '../../../../src/render/haproxy/public-ports.ts';
import { createCleanup } from '../../peer/support.ts';

const [NODE1, NODE2] = [
  { name: 'node1', address: '192.0.2.1' },
  { name: 'node2', address: '192.0.2.2' },
];
const cleanup = createCleanup();
let state: string;
beforeEach(async () => {
  state = await mkdtemp(join(tmpdir(), 'covey-firewall-'));
  cleanup.add(() => rm(state, { recursive: true }));
});
afterEach(() => cleanup.run());

const configWith = (...bind: string[]) =>
  renderHaproxy({
    node: 'node1',
    members: [NODE1, NODE2],
    apps: [
      {
        name: 'git',
        master: 'node1',
        ip: NODE1.address,
        domains: [],
        maintenance: false,
        haproxy: {
          git: { frontend: { mode: 'tcp', bind }, backends: [{ ct: 'git', port: 22, peer_port: 2223 }] },
        },
      },
    ],
  });

function start(nodes: (typeof NODE1)[], settings = {}) {
  const listeners = {
    listen: { host: '0.0.0.0', port: 7700 },
    metrics: { enabled: true, host: '127.0.0.1', port: 7702 },
  };
  const config = { state, run: state, witness: false, insecure: false, ...listeners, ...settings };
  const needs = createFirewallNeeds({ config, nodes: () => nodes, logger: pino({ enabled: false }) });
  const controller = new AbortController();
  const running = needs.run(controller.signal);
  const stop = async () => {
    controller.abort();
    await running;
  };
  cleanup.add(stop);
  return { ...needs, stop };
}
const expectNeeds = () =>
  expect.poll(() => readFile(join(state, 'firewall-needs'), 'utf8'), { timeout: 10_000 });

it.each([
  [['*:2222', '*:2223 accept-proxy'], ['2222']],
  [
    [':::25,192.0.2.1:587', '*:5000-5010'],
    ['25', '587', '5000-5010'],
  ],
  [['ipv4@host.docker.internal:5432', '127.0.0.1:6000', '[::1]:6001'], []],
])('an app that binds %j has the public ports %j', (binds, ports) => {
  expect(publicAppPorts(configWith(...binds))).toEqual(ports);
});

it("the firewall's list follows the members and HAProxy's configuration", async () => {
  const nodes = [NODE1];
  start(nodes);
  await expectNeeds().toBe('node 192.0.2.1\ntcp 443\ntcp 7700\ntcp 80\n');
  nodes.push(NODE2);
  await writeIfChanged(join(state, 'haproxy/haproxy.cfg'), configWith('*:2222'));
  await expectNeeds().toBe('node 192.0.2.1\nnode 192.0.2.2\ntcp 2222\ntcp 443\ntcp 7700\ntcp 80\n');
});

it.each([
  [{ witness: true }, 'tcp 7700\n'],
  [{ insecure: true }, 'tcp 443\ntcp 80\n'],
])('a node with the settings %j opens only %j', async (settings, ports) => {
  start([NODE1], settings);
  await expectNeeds().toBe(`node 192.0.2.1\n${ports}`);
});

it('a former member is listed again when it calls, also after a restart of the peer', async () => {
  const first = start([NODE1, NODE2]);
  await expectNeeds().toContain(NODE2.address);
  await first.stop();
  const second = start([NODE1]);
  await expectNeeds().not.toContain(NODE2.address);
  second.onCallFrom('node2');
  await expectNeeds().toContain(NODE2.address);
});

it('doctor warns only if an installed firewall is not active', async () => {
  const check = () => firewallChecks(state, join(state, 'conf'))[0]?.run(new AbortController().signal);
  expect(await check()).toMatchObject({ state: 'ok', found: 'not managed by covey' });
  await writeFile(join(state, 'conf'), '');
  expect(await check()).toMatchObject({ state: 'warning', found: expect.stringContaining('not running') });
  await writeFile(join(state, 'firewall-status'), 'active ufw\n');
  expect(await check()).toMatchObject({ state: 'ok', found: 'active, with ufw' });
});

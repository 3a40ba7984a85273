import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TENANT_FIREWALL_RULES } from '../../../src/handlers/tenants/firewall.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../support/docker-tools.ts';
import { startTestEngine, type TestEngine } from '../../support/engines.ts';
import { caddy, startTenantNode, type TenantNode, web } from './tenant-node.ts';

// Docker removes its isolation rule for a moment whenever it creates a network. Other test files
// create networks all the time, so these tests need their own engine and firewall.
const stack = new AsyncDisposableStack();
let host: TestEngine;
let node: TenantNode;

beforeAll(async () => {
  host = await startTestEngine('graph', { hasBridges: true });
  stack.defer(() => host.stop());
  const archive = path.join(host.root, 'tiny.tar');
  await runCommand('docker', ['save', '--output', archive, TINY_IMAGE]);
  await host.docker('load', '--input', archive);
  node = await startTenantNode(stack, host.socket);
});
afterAll(() => stack.disposeAsync());

const addressOf = (container: string) =>
  node.inspect(container, '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}');

/** Runs a command, which is split at spaces, in the engine's network namespace. */
const runOnHost = (command: string) =>
  runCommand('nsenter', ['--target', `${host.pid}`, '--net', ...command.split(' ')]);

it("a tenant's app reaches only the apps of the same tenant, by address or by name", async () => {
  expect(await node.connect(web('shop'), web('blog'))).toBe('reached');
  expect(await node.connect(web('shop'), await addressOf(web('blog')))).toBe('reached');
  const outcomes = await Promise.all([
    node.connect(web('shop'), web('wiki')),
    node.connect(web('shop'), await addressOf(web('wiki'))),
    node.connect(web('wiki'), await addressOf(web('shop'))),
  ]);
  expect(outcomes).toEqual(['no such name', 'silence', 'silence']);
});

it("the recommended firewall rules isolate a tenant while Docker's own rule is missing", async () => {
  await host.docker('network', 'create', 'cluster_default');
  const others = [web('wiki')];
  for (const network of ['cluster_default', 'bridge']) {
    const name = `covey-test-on-${network}`;
    await host.docker(
      'run',
      '--detach',
      '--network',
      network,
      '--name',
      name,
      TINY_IMAGE,
      '/bin/sleep',
      '3600',
    );
    stack.defer(() => node.engine.removeContainer(name, { force: true }));
    others.push(name);
  }
  const connectToOthers = () =>
    Promise.all(others.map(async (other) => node.connect(web('shop'), await addressOf(other))));
  await runOnHost('iptables -I FORWARD -j ACCEPT');
  // Docker 28 also drops packets for a container's address in this table.
  await runOnHost('iptables -t raw -F PREROUTING');
  expect(await connectToOthers()).toEqual(['reached', 'reached', 'reached']);

  for (const rule of TENANT_FIREWALL_RULES) await runOnHost(rule);

  expect(await connectToOthers()).toEqual(['silence', 'silence', 'silence']);
  expect(await node.connect(web('shop'), web('blog'))).toBe('reached');
  expect(await node.connect(caddy, web('shop'))).toBe('reached');
});

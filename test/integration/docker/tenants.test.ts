import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { tenantNetworkOf } from '../../../src/access/people.ts';
import { createManagedNetworks } from '../../../src/handlers/tenants/managed-networks.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../support/docker-tools.ts';
import { SUBNETS_FROM_POOLS } from '../../support/proxy-subnets.ts';
import type { StepFakes } from '../../support/steps.ts';
import { actionsWith } from '../../support/steps.ts';
import {
  alice,
  bob,
  caddy,
  logger,
  projectOf,
  service,
  startTenantNode,
  suffix,
  type TenantNode,
  web,
} from './tenant-node.ts';

const stack = new AsyncDisposableStack();
let node: TenantNode;

beforeAll(async () => {
  node = await startTenantNode(stack);
});
afterAll(() => stack.disposeAsync());

it("Caddy reaches all apps by name, also after Caddy's container is recreated", async () => {
  for (const app of ['shop', 'wiki']) expect(await node.connect(caddy, web(app))).toBe('reached');
  await node.engine.removeContainer(caddy, { force: true });
  await node.startCaddy();
  await expect.poll(() => node.connect(caddy, web('wiki')), { timeout: 30_000 }).toBe('reached');
  await expect.poll(() => node.connect(caddy, web('shop')), { timeout: 30_000 }).toBe('reached');
});

it("Caddy does not resolve another container's name to a tenant's service of the same name", async () => {
  const name = `covey-test-${suffix}-wordpress`;
  await runCommand('docker', ['run', '--detach', '--name', name, TINY_IMAGE, '/bin/sleep', '3600']);
  stack.defer(() => node.engine.removeContainer(name, { force: true }));
  await node.deploy(bob, 'mine', { web: service(), [name]: service() });
  await expect.poll(() => node.connect(caddy, name), { timeout: 30_000 }).toBe('no such name');
  // The container leaves the network briefly while its alias is removed.
  for (const own of [name, `${projectOf('mine')}-${name}-1`])
    await expect.poll(() => node.connect(web('mine'), own), { timeout: 30_000 }).toBe('reached');
});

it("a tenant's container has its limits, and is killed if it exceeds its memory limit", async () => {
  // The string doubles in each iteration, and reaches 32 MB after 21 of them.
  const exhaustMemory = 'x=aaaaaaaaaaaaaaaa; while :; do x=$$x$$x; done';
  await node.deploy(bob, 'eater', {
    web: service({ mem_limit: '32m', mem_reservation: '64m', command: ['/bin/sh', '-c', exhaustMemory] }),
  });
  const { HostConfig: host, NetworkSettings: on } = JSON.parse(
    await node.inspect(web('eater'), '{{json .}}'),
  );
  expect(host).toMatchObject({
    Memory: 2 ** 25,
    MemorySwap: 2 ** 25,
    NanoCpus: 1e9,
    PidsLimit: 512,
    SecurityOpt: ['no-new-privileges:true'],
  });
  expect(Object.keys(on.Networks)).toEqual([tenantNetworkOf(bob)]);
  expect(host.CapDrop.toSorted()).toEqual(['CAP_MKNOD', 'CAP_NET_RAW']);
  await expect
    .poll(() => node.inspect(web('eater'), '{{.State.OOMKilled}}'), { timeout: 60_000 })
    .toBe('true');
});

it("all networks of a tenant's apps have a cvt- interface name for firewall rules", async () => {
  await node.deploy(alice, 'notes', { web: service({ networks: { cluster_default: {}, back: {} } }) });
  const networks = [tenantNetworkOf(alice), `${projectOf('notes')}_back`];
  const format = '{{index .Options "com.docker.network.bridge.name"}}';
  const { stdout } = await runCommand('docker', ['network', 'inspect', '--format', format, ...networks]);
  expect(stdout).toMatch(/^cvt-[0-9a-f]{8}\ncvt-[0-9a-f]{8}$/);
});

it("a tenant's update.sh runs in the app's container, without access to the node's Docker", async () => {
  const script = `cat
echo "$0 $* in $(cat /proc/1/comm), $OWN"
if [ -e /var/run/docker.sock ] || [ -n "$DOCKER_CONFIG$COMPOSE_PROJECT_NAME" ]; then echo "of the node"; fi
echo done >/made
exit 3
`;
  const services = { web: service({ environment: { OWN: 'its own' } }) };
  const dir = await node.deploy(alice, 'scripted', services, { 'update.sh': script });
  const progress: string[] = [];
  const actions = actionsWith({ engine: node.engine, compose: node.compose } as unknown as StepFakes);
  const action = {
    kind: 'inside',
    folder: dir,
    project: projectOf('scripted'),
    script: 'update.sh',
  } as const;
  const options = {
    signal: new AbortController().signal,
    report: (line: string) => void progress.push(line),
    mandate: { app: 'scripted', fence: 1, operation: 'o' },
  };
  await expect(actions.run({ ...action, args: ['-b', 'a b'] }, options)).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringContaining('update.sh'),
  });
  expect(progress).toEqual(['update.sh -b a b in sleep, its own']);
  expect(await runCommand('docker', ['exec', web('scripted'), 'cat', '/made'])).toMatchObject({
    stdout: 'done',
  });
});

it("a tenant's network is removed after its last container, and Caddy restarts without it", async () => {
  for (const app of ['wiki', 'mine', 'eater'])
    await node.compose.down(path.join(node.root, app), projectOf(app));
  const controller = new AbortController();
  const eager = createManagedNetworks({
    engine: node.engine,
    caddy,
    subnets: SUBNETS_FROM_POOLS,
    logger,
    soon: 100,
  });
  const reconciling = eager.reconcile(node.containers, controller.signal);
  await expect.poll(() => node.engine.networks(), { timeout: 30_000 }).not.toContain(tenantNetworkOf(bob));
  controller.abort();
  await reconciling;
  expect(await node.engine.networks()).toContain(tenantNetworkOf(alice));
  await runCommand('docker', ['restart', '--time', '0', caddy]);
  expect(await node.connect(caddy, web('shop'))).toBe('reached');
});

// One cluster from its setup with the previous release to its removal. Each test continues with the
// state of the previous one.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import type { Finding__Output as Finding } from '../../../src/generated/covey/v1/Finding.ts';
import { isMachineReachable } from '../../../src/rpc/reachability.ts';
import { tempDir } from '../../integration/peer/installed.ts';
import { testReboots } from './reboots.ts';
import {
  addresses,
  addressOf,
  covey,
  expectHealthy,
  INIT,
  killAtOutput,
  LONG_TEST_MS,
  must,
  placement,
  pointDnsAt,
  query,
  SERVERS,
  shell,
  underLoad,
  useServers,
  WAIT,
} from './servers.ts';
import { testUpgrade } from './upgrade.ts';

vi.setConfig({ testTimeout: LONG_TEST_MS });
useServers(['trixie', 'trixie', 'bookworm']);

const LEFTOVERS = `find /etc /opt /run /srv /usr/local /var/cache /var/lib /var/log -path /var/lib/docker -prune -o -path /run/systemd -prune \\
  -o '(' -iname '*covey*' -o -name '*buttervolume*' -o -name index.html ')' -print; grep buttervolume /etc/fstab /proc/mounts || true`;

const findings = async (): Promise<Finding[]> => (await query('node', 'doctor', '--all')).findings;

it('`cluster init --plan` lists the steps for empty servers, and changes nothing', async () => {
  const output = await must([...INIT, '--plan'], { env: { HOME: join(tempDir, 'planning') } });
  expect(output).toContain('Debian GNU/Linux');
  expect(output).toContain('would install Docker and other missing packages');
  for (const server of SERVERS) expect(await shell(server, 'ls /opt')).not.toContain('covey');
});

describe('the upgrade from the previous release', testUpgrade);

describe('maintenance', () => {
  it('the peer scrubs and balances the store and cleans up Docker when these tasks are due', async () => {
    const file = '/var/lib/covey/disk-tasks.json';
    const allTasks = (state: object) =>
      Object.fromEntries(['images', 'build-cache', 'balance', 'scrub'].map((name) => [name, state]));
    await shell(
      'server3',
      `docker stop covey-peer; echo '${JSON.stringify(allTasks({ firstDueAt: 0 }))}' > ${file}; docker start covey-peer`,
    );
    await expect
      .poll(async () => JSON.parse(await shell('server3', `cat ${file}`)), WAIT)
      .toEqual(allTasks({ firstDueAt: 0, succeededAt: expect.any(Number) }));
    expect(await shell('server3', 'cat /var/lib/covey/images.json')).toContain('haproxy:');
  });

  it('`cluster firewall` closes the internal ports to everyone except the nodes', async () => {
    await must(['cluster', 'firewall', '--apply']);
    for (const address of Object.values(addresses))
      expect(await isMachineReachable(address, 8301, 2_000)).toBe(false);
    // A node that does not reply in time has only the finding `peer`, which a failure must show.
    const connections = async () =>
      (await findings()).filter(
        ({ check, state }) => check === 'connections' || (check === 'peer' && state !== 'ok'),
      );
    await expect.poll(connections, WAIT).toMatchObject(SERVERS.map(() => ({ state: 'ok' })));
  });

  it('`cluster grow` enlarges a volume store', async () => {
    await must(['cluster', 'grow', 'admin@server1', '--size', '4G']);
    expect(await shell('server1', 'df --human-readable --output=size /var/lib/buttervolume')).toContain(
      '4.0G',
    );
  });

  it('the installer replaces a container that an interrupted upgrade has left under a temporary name', async () => {
    await shell(
      'server3',
      'docker rename covey-caddy 0123456789ab_covey-caddy; /opt/covey/node/install.sh --start',
    );
    expect(await shell('server3', 'docker ps --all --filter=name=caddy --format={{.Names}}')).toBe(
      'covey-caddy',
    );
  });

  it.each([
    ['cluster init root@server2', 'home', 'Add the machine with `covey node add root@NODE`'],
    ['node add root@server2 --name server1', 'home', "a node's name and address cannot change"],
    ['cluster init root@server1', 'elsewhere', 'belongs to another cluster as server1'],
    ['node add root@server1', 'elsewhere', 'was not created from this machine'],
  ])('`%s` is rejected if it is run from %s', async (command, home, reason) => {
    const { exitCode, all } = await covey(command.split(' '), { env: { HOME: join(tempDir, home) } });
    expect(all).toContain(reason);
    expect(exitCode).toBeGreaterThan(1);
  });
});

describe('reboots', testReboots);

describe('changes of the nodes', () => {
  it("`cluster uninstall MACHINE` refuses a member, and deletes a former member's data but no other container", async () => {
    const command = ['cluster', 'uninstall', 'admin@server3', '--delete-data', '--yes'];
    expect(await covey(command)).toMatchObject({
      exitCode: 72,
      all: expect.stringContaining('still a member'),
    });
    await shell(
      'server3',
      'docker run --detach --name other covey-test/guestbook-web:1 sleep 3600; mkdir -p /deploy; touch /deploy/notes',
    );
    await pointDnsAt(['server1', 'server2']);
    await must(['node', 'drain', 'server3', '--replicas', '--yes']);
    expect(await must(['node', 'leave', 'server3'])).toContain('server3 has left the cluster.');
    await must(command);
    expect(await shell('server3', LEFTOVERS)).toBe('');
    expect(await shell('server3', 'docker ps --all --format {{.Names}}; ls -A /deploy')).toBe('other\nnotes');
  });

  it('`cluster secure` restricts an open Consul without a failed request', async () => {
    const accessStates = async () =>
      (await findings()).filter(({ check }) => check === 'consul doors').map(({ state }) => state);
    expect(await accessStates()).toEqual(['ok', 'ok']);
    // Open Consul, as version 0.1.0 set it up.
    for (const server of ['server1', 'server2'])
      await shell(server, "sed -i '/^CONSUL=/d' /etc/covey/node.env; /opt/covey/node/install.sh --start");
    // The installer restarts the peers, and `covey node doctor` prints no JSON until one is ready.
    await expect.poll(accessStates, WAIT).toEqual(['warning', 'warning']);
    // That check needs no leader, but `cluster secure` refuses to start without one.
    const consulErrors = async () =>
      (await findings()).filter(({ check, state }) => check.startsWith('consul') && state === 'error');
    await expect.poll(consulErrors, WAIT).toEqual([]);
    await underLoad(() => must(['cluster', 'secure', 'admin@server1', 'root@server2']));
    expect(await accessStates()).toEqual(['ok', 'ok']);
  });

  it('`node add` resumes after the CLI is killed, and gives the node the firewall and the settings', async () => {
    const command = ['node', 'add', 'admin@server3', '--witness', '--zone', 'office'];
    await killAtOutput(command, 'Building the peer image', 'Copying the image');
    await must(command);
    expect(await isMachineReachable(addressOf('server3'), 8301, 2_000)).toBe(false);
    expect(await shell('server3', 'covey cluster config show acme.email')).toContain('ops@covey.test');
  });

  it('a witness votes, and refuses apps', async () => {
    await expect
      .poll(async () => (await query('node', 'list')).nodes[2], WAIT)
      .toMatchObject({ name: 'server3', state: 'alive', witness: true, voter: true, zone: 'office' });
    expect(await covey(['move', 'book', '--to', 'server3'])).toMatchObject({
      exitCode: 72,
      all: expect.stringContaining('witness'),
    });
    await expectHealthy();
  });
});

it('`cluster uninstall` removes everything except the data', async () => {
  const { master, slave } = await placement();
  await must(['cluster', 'uninstall', '--yes']);
  for (const server of [master, slave])
    expect(await shell(server, `${LEFTOVERS}; command -v dockerd || true`)).toBe('/var/lib/buttervolume.img');
  const files = await shell(
    master,
    'mount -o loop,ro /var/lib/buttervolume.img /mnt; ls /mnt/volumes/*/data',
  );
  expect(files).toContain('PG_VERSION');
  // PostgreSQL removes this file in a clean shutdown.
  expect(files).not.toContain('postmaster.pid');
  const home = join(tempDir, 'home/.covey');
  const local = await readdir(home, { recursive: true });
  expect(local.filter((path) => /[.](key|pem|env)$/.test(path))).toEqual([]);
  const savedConsul = local.find((path) => path.endsWith('consul.json')) ?? 'consul.json';
  expect(await readFile(join(home, savedConsul), 'utf8')).toContain('app/book');
});

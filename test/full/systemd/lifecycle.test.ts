// One cluster from empty servers to its removal. Each test continues with the state of the previous one.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { requestSite } from '../../../lab/http-client.ts';
import { isMachineReachable } from '../../../src/rpc/reachability.ts';
import { tempDir } from '../../integration/peer/installed.ts';
import { LIST_UNFROZEN_POSTGRES } from '../../support/unfrozen-processes.ts';
import {
  addresses,
  covey,
  dns,
  expectHealthy,
  guestbook,
  HOST,
  LONG_TEST_MS,
  machines,
  must,
  placement,
  query,
  SERVERS,
  siteCa,
  underLoad,
  untilOutput,
  useServers,
  WAIT,
  writeProject,
} from './servers.ts';

vi.setConfig({ testTimeout: LONG_TEST_MS });
useServers(['trixie', 'trixie', 'bookworm']);

const INIT =
  'cluster init admin@server1 root@server2 admin@server3 --certificates internal --store-size 3G --acme-email ops@covey.test'.split(
    ' ',
  );
const shell = (server: string, script: string) => machines.on(server, 'sh', '-ec', script);
const bootIds = () =>
  Promise.all(SERVERS.map((server) => shell(server, 'cat /proc/sys/kernel/random/boot_id')));
const notices = async () => (await query('status')).notices.join('\n');

/** Installs version 1 of a package, and offers version 2 from a security repository. */
const OFFER_SECURITY_UPDATE = `mkdir -p /srv/updates/p/DEBIAN && cd /srv/updates
for version in 1 2; do
  printf 'Package: lab-fix\\nVersion: %s\\nArchitecture: all\\nMaintainer: lab\\nDescription: a fix\\n' $version > p/DEBIAN/control
  dpkg-deb --build p $version.deb
done
dpkg --install 1.deb
{ cat p/DEBIAN/control; echo 'Filename: ./2.deb'; stat -c 'Size: %s' 2.deb; echo "SHA256: $(sha256sum 2.deb | cut -c 1-64)"; } > Packages
printf 'Suite: lab-security\\nDate: %s\\nSHA256:\\n %s %s Packages\\n' "$(date -Ru)" $(sha256sum Packages | cut -c 1-64) $(stat -c %s Packages) > Release
echo 'deb [trusted=yes] file:/srv/updates ./' > /etc/apt/sources.list.d/lab.list
systemctl stop covey-os-updates
rm -rf /var/cache/covey-apt/partial
touch /run/reboot-required
systemctl start covey-os-updates`;

it('`cluster init` changes no server if one user has no sudo', async () => {
  await shell('server3', 'mv /etc/sudoers.d/admin /root');
  const result = await covey(INIT);
  await shell('server3', 'mv /root/admin /etc/sudoers.d');
  expect(result).toMatchObject({ exitCode: 72, all: expect.stringContaining('has no passwordless sudo') });
  for (const server of SERVERS) expect(await shell(server, 'ls /opt')).toBe('');
});

it('`cluster init` waits for apt, and sets up three servers with one build', async () => {
  await shell('server2', 'systemd-run --unit busy apt-get -o "APT::Update::Pre-Invoke::=sleep 600" update');
  await expect
    .poll(async () => (await covey([...INIT, '--dry-run'])).all, WAIT)
    .toContain('apt is locked by apt-get');
  const init = covey(INIT);
  await untilOutput(init, 'has locked apt on root@server2');
  await shell('server2', 'systemctl stop busy');
  const { exitCode, all } = await init;
  expect(exitCode, all).toBe(0);
  expect(all.match(/Building the peer image/g)).toHaveLength(1);
  expect((await query('nodes')).nodes).toMatchObject(SERVERS.map((name) => ({ name, state: 'alive' })));
  expect(await must(['config', 'get', 'acme.email', '--peer', addresses.server3])).toContain(
    'ops@covey.test',
  );
  expect((await must(INIT)).match(/node: already done/g)).toHaveLength(3);
});

it("`up` serves an app over HTTPS, on a network with the host's MTU", async () => {
  await writeProject(guestbook({ ports: ['8000:8000'] }, { volumes: { data: {} } }));
  await must(['up', '--domain', HOST, '--master', 'server1', '--slave', 'server2', '--yes']);
  const ca = await siteCa();
  for (const via of Object.values(addresses))
    await expect.poll(() => requestSite({ via, host: HOST, ca }), WAIT).toMatchObject({ status: 200 });
  expect(await shell('server1', 'docker exec $(docker ps -q -f name=-db-) cat /sys/class/net/eth0/mtu')).toBe(
    await shell('server1', 'cat /sys/class/net/host0/mtu'),
  );
});

it('systemd runs the priorities, and the watchdog with locked memory', async () => {
  const watchdogStatus = 'cat /proc/$(systemctl show covey-watchdog --value --property MainPID)/status';
  for (const server of SERVERS) {
    expect(await shell(server, 'systemctl is-active covey-priorities')).toBe('active');
    expect(await shell(server, watchdogStatus)).toMatch(/^VmLck:\s+[1-9]/m);
  }
});

it('the peer scrubs and balances the store and cleans up Docker when these tasks are due', async () => {
  const file = '/var/lib/covey/disk-tasks.json';
  const allTasks = (state) =>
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
    (await query('doctor', '--all')).findings.filter(
      ({ check, state }) => check === 'connections' || (check === 'peer' && state !== 'ok'),
    );
  await expect.poll(connections, WAIT).toMatchObject(SERVERS.map(() => ({ state: 'ok' })));
});

it('`status` shows pending security updates and a required reboot', async () => {
  await shell('server2', OFFER_SECURITY_UPDATE);
  await expect.poll(notices, WAIT).toMatch(/server2.*pending security updates: \d+; reboot required/);
});

it('`cluster reboot --update` fails no request, even if the CLI is killed and a drained node loses power', async () => {
  const zone = ['--provider', 'rfc2136', '--server', dns.server, '--name', HOST, '--ttl', '5'];
  await must(['dns', 'set', dns.zone, ...zone], { input: dns.credentialsText });
  await expectHealthy();
  expect(await must(['cluster', 'reboot', '--plan'])).toMatch(
    /server1: reboot\n {2}book\S* moves to server2 and back/,
  );
  const before = await bootIds();
  const command = ['cluster', 'reboot', '--update'];
  await underLoad(async () => {
    const killed = covey(command);
    await untilOutput(killed, '[server1] drain:');
    const second = covey(command);
    await untilOutput(killed, '[server1] health:');
    expect((await second).all).toContain(
      'Another `covey cluster upgrade` or `covey cluster reboot` is running.',
    );
    killed.kill('SIGKILL');
    await killed;

    const interrupted = covey(command);
    await untilOutput(interrupted, '[server3] update:');
    await machines.cutPower('server3');
    await machines.powerOn('server3');
    const { exitCode, all } = await interrupted;
    expect(all).not.toContain('[server1] reboot:');
    // If the power fails before apt has started, the command only waits for the node.
    if (exitCode !== 0) expect(await must(command)).not.toMatch(/\[server[12]\]/);
  });
  expect((await bootIds()).filter((id) => before.includes(id))).toEqual([]);
  expect(await shell('server2', 'dpkg-query --show lab-fix')).toBe('lab-fix\t2');
  expect((await placement()).master).toBe('server1');
  await expect.poll(() => dns.query(HOST), WAIT).toHaveLength(3);
  await expect.poll(notices, WAIT).not.toMatch(/drained|security updates|reboot required/);
});

const untilFailoverIsReady = () =>
  expect.poll(async () => (await query('status')).risks, WAIT).toMatchObject([{ failover: 'automatic' }]);

const FAULT_DROP_IN = '/run/systemd/system/docker.service.d/fault.conf';
const BREAK_DOCKER = `mkdir -p $(dirname ${FAULT_DROP_IN})
printf '[Service]\\nExecStartPre=false\\n' > ${FAULT_DROP_IN}; systemctl daemon-reload`;
const REPAIR_DOCKER = `rm ${FAULT_DROP_IN}; systemctl daemon-reload; systemctl reset-failed; systemctl restart docker`;

it('the watchdog freezes an app whose Docker has crashed, and its slave takes over within a minute', async () => {
  await untilFailoverIsReady();
  const { master, slave } = await placement();
  await shell(master, 'systemctl kill --signal KILL covey-watchdog');
  await expect
    .poll(() => shell(master, 'systemctl show covey-watchdog --value --property NRestarts'), WAIT)
    .toBe('1');
  const request = { via: addresses[slave], host: HOST, path: '/notes', ca: await siteCa() };
  const masterOnSlave = async () => JSON.parse(await shell(slave, 'covey apps --json')).apps[0].master;
  const crashedAt = Date.now();
  await shell(master, `${BREAK_DOCKER}; systemctl kill --kill-who main --signal KILL docker`);
  await expect.poll(masterOnSlave, WAIT).toBe(slave);
  await expect.poll(() => requestSite(request), WAIT).toMatchObject({ status: 200 });
  // The later tests need the repair below.
  expect.soft(Date.now() - crashedAt).toBeLessThan(60_000);
  expect(await shell(master, `cat /run/covey/watchdog/docker; ${LIST_UNFROZEN_POSTGRES}`)).toBe('crashed');
  await shell(master, REPAIR_DOCKER);
  await expectHealthy();
});

/** Restarts the agent of Consul's leader until the server wins an election. */
async function electLeader(server: string): Promise<void> {
  const script = `docker exec covey-consul consul info | grep -q 'leader = true' || exit 0`;
  const challenge = async () => {
    for (const other of SERVERS.filter((each) => each !== server))
      await shell(other, `${script}; docker restart covey-consul`);
    await expectHealthy();
    return shell(server, `${script}; echo leader`);
  };
  await expect.poll(challenge, WAIT).toBe('leader');
}

it('an app does not fail over while `systemctl stop docker` is in effect', async () => {
  await untilFailoverIsReady();
  const before = await placement();
  // Without its leader, Consul accepts no write for a few seconds, so the peer must stop before the agent.
  await electLeader(before.master);
  // The stop lasts longer than the failover delay for a broken master.
  const script =
    'systemctl stop docker.socket docker; sleep 30; cat /run/covey/watchdog/docker; systemctl start docker';
  expect(await shell(before.master, script)).toBe('stopped');
  await expectHealthy();
  expect((await placement()).master).toBe(before.master);
  expect(await shell(before.master, 'ls /run/covey/watchdog')).not.toContain('docker');
});

it('a hand-over that exceeds its time limit is undone without a failed request', async () => {
  await untilFailoverIsReady();
  const before = await placement();
  const fault = '/var/lib/covey/faults/run:start';
  await shell(before.slave, `mkdir -p $(dirname ${fault}); echo wait > ${fault}`);
  await underLoad(async () => {
    const { exitCode, all } = await covey(['cluster', 'hand-over', before.master, '--timeout', '15']);
    expect({ exitCode, all }).toEqual({ exitCode: 1, all: expect.stringContaining('Moved 0 of 1 apps') });
  });
  await shell(before.slave, `rm ${fault}*`);
  expect(await placement()).toEqual(before);
  await expectHealthy();
});

it('`systemctl reboot` first moves an app with automatic failover to its slave', async () => {
  await untilFailoverIsReady();
  const { master, slave } = await placement();
  // An ordinary reboot does not wait for DNS, so the clients use only the other nodes.
  await must(['dns', 'off', dns.zone]);
  const others = SERVERS.filter((server) => server !== master);
  await dns.update(
    `update delete ${HOST}. A`,
    ...others.map((server) => `update add ${HOST}. 5 A ${addresses[server]}`),
  );
  await underLoad(() => machines.reboot(master));
  expect((await placement()).master).toBe(slave);
  await expectHealthy();
});

/** Prints when Docker became ready, and when each container started. */
const PRINT_START_TIMES = `systemctl show docker --property ActiveEnterTimestamp
docker inspect --format '{{.State.StartedAt}} {{.Name}}' $(docker ps --quiet)`;

it('during `systemctl reboot`, another app shows the maintenance page, and Docker does not wait for the volume driver', async () => {
  await must(['failover', 'book', 'off']);
  const { master, slave } = await placement();
  const third = SERVERS.find((server) => server !== master && server !== slave);
  const readPeerLog = () =>
    shell(
      third,
      'docker logs --since $(docker inspect -f {{.State.StartedAt}} covey-peer) covey-peer 2>&1 | grep Cached | tail -n 1',
    );
  await expect.poll(readPeerLog, WAIT).toContain(`Cached the site certificates of ${master}`);
  const request = { host: HOST, path: '/health', ca: await siteCa() };
  const outcomes = new Set();
  let hasBooted = false;
  const reboot = machines.reboot(master).finally(() => {
    hasBooted = true;
  });
  const isServingAgain = async (server) => {
    const wasBooted = hasBooted;
    const outcome = await requestSite({ ...request, via: addresses[server] }).then(
      ({ status }) => status,
      String,
    );
    outcomes.add(outcome);
    return wasBooted && outcome === 200;
  };
  const clients = [slave, third].map((server) =>
    expect.poll(() => isServingAgain(server), { ...WAIT, interval: 200 }).toBe(true),
  );
  await Promise.all([reboot, ...clients]);
  console.error(await shell(master, PRINT_START_TIMES));
  expect.soft(outcomes).toEqual(new Set([200, 503]));
  const log = await shell(master, 'journalctl --boot -1 --unit docker --unit covey-lifecycle');
  expect(log).toContain('Moved 0 of 0 apps');
  expect(log.split('Moved 0 of 0 apps')[1]).not.toContain('Unable to connect to plugin');
  expect((await placement()).master).toBe(master);
  await expectHealthy();
});

it('`systemctl restart docker` does not wait for the volume driver, and the app starts again', async () => {
  const { master } = await placement();
  const log = await shell(
    master,
    `run=$(systemctl show docker --value --property InvocationID) since=$(date +%s)
systemctl restart docker
journalctl --since @$since _SYSTEMD_INVOCATION_ID=$run`,
  );
  expect(log).toContain('Daemon shutdown complete');
  expect(log).not.toContain('Unable to connect to plugin');
  const request = { via: addresses[master], host: HOST, path: '/notes', ca: await siteCa() };
  await expect.poll(() => requestSite(request), WAIT).toMatchObject({ status: 200 });
  await expectHealthy();
});

const LEFTOVERS = `find /etc /opt /run /srv /usr/local /var/cache /var/lib /var/log -path /var/lib/docker -prune -o -path /run/systemd -prune \\
  -o '(' -iname '*covey*' -o -name '*buttervolume*' -o -name index.html ')' -print; grep buttervolume /etc/fstab /proc/mounts || true`;

it("`cluster uninstall MACHINE` refuses a member, and deletes a former member's data but no other container", async () => {
  const { slave } = await placement();
  const command = ['cluster', 'uninstall', `admin@${slave}`, '--delete-data', '--yes'];
  expect(await covey(command)).toMatchObject({
    exitCode: 72,
    all: expect.stringContaining('still a member'),
  });
  await shell(
    slave,
    'docker run --detach --name other covey-test/guestbook-web:1 sleep 3600; touch /deploy/notes',
  );
  await must(['drain', slave, '--replicas', '--yes']);
  await must(['leave', slave]);
  await must(command);
  expect(await shell(slave, LEFTOVERS)).toBe('');
  expect(await shell(slave, 'docker ps --all --format {{.Names}}; ls -A /deploy')).toBe('other\nnotes');
});

it('`cluster add` sets the removed server up again, with the firewall and the settings', async () => {
  const used = Object.values(await placement());
  const server = SERVERS.find((each) => !used.includes(each));
  await must(['cluster', 'add', `admin@${server}`, '--store-size', '3G']);
  expect(await isMachineReachable(addresses[server], 8301, 2_000)).toBe(false);
  expect(await shell(server, 'covey config get acme.email')).toContain('ops@covey.test');
  await must(['cluster', 'grow', `admin@${server}`, '--size', '4G']);
  expect(await shell(server, 'df --human-readable --output=size /var/lib/buttervolume')).toContain('4.0G');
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
  expect(
    await readFile(
      join(
        home,
        local.find((path) => path.endsWith('consul.json')),
      ),
      'utf8',
    ),
  ).toContain('app/book');
});

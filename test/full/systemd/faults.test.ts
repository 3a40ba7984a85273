// The faults that depend on systemd, for `npm run test:faults -- --of servers`. Each test continues
// with the state of the previous one.
import { beforeAll, expect, it, vi } from 'vitest';
import { requestSite } from '../../../lab/http-client.ts';
import { LIST_UNFROZEN_POSTGRES } from '../../support/unfrozen-processes.ts';
import {
  addressOf,
  bootIds,
  covey,
  dns,
  expectHealthy,
  HOST,
  INIT,
  LONG_TEST_MS,
  machines,
  manageDns,
  must,
  placement,
  query,
  SERVERS,
  shell,
  siteCa,
  underLoad,
  untilFailoverIsReady,
  untilOutput,
  useServers,
  WAIT,
  writeProject,
} from './servers.ts';

vi.setConfig({ testTimeout: LONG_TEST_MS });
useServers(['trixie', 'trixie', 'bookworm']);

beforeAll(async () => {
  await must(INIT);
  await must(['cluster', 'firewall', '--apply']);
  await manageDns();
  await writeProject();
  await must(['up', '--domain', HOST, '--master', 'server1', '--replica', 'server2', '--yes']);
  await expectHealthy();
}, LONG_TEST_MS);

it('`cluster reboot --update` fails no request, even if the CLI is killed and a drained node loses power', async () => {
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
  expect((await placement()).master).toBe('server1');
  await expect.poll(() => dns.query(HOST), WAIT).toHaveLength(3);
  await expect.poll(async () => (await query('status')).notices.join('\n'), WAIT).not.toContain('drained');
});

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
  const request = { via: addressOf(slave), host: HOST, path: '/notes', ca: await siteCa() };
  const masterOnSlave = async () => JSON.parse(await shell(slave, 'covey app list --json')).apps[0].master;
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

it('Docker does not wait for the volume driver after it was killed together with the peer', async () => {
  await untilFailoverIsReady();
  const { master } = await placement();
  const since = await shell(master, 'date +@%s');
  await shell(
    master,
    `peer=$(docker inspect --format '{{.State.Pid}}' covey-peer)
docker=$(systemctl show docker --value --property MainPID)
kill -KILL "$docker" "$peer"
until docker version > /dev/null 2>&1; do sleep 0.5; done`,
  );
  await expectHealthy();
  const log = await shell(master, `journalctl --unit docker --since ${since}`);
  expect(log).toContain('Daemon has completed initialization');
  expect(log.split('Daemon has completed initialization')[0]).not.toContain('Unable to connect to plugin');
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

it('`systemctl restart docker` does not wait for the volume driver, and the app starts again', async () => {
  await must(['failover', 'off', 'book']);
  const { master } = await placement();
  const log = await shell(
    master,
    `run=$(systemctl show docker --value --property InvocationID) since=$(date +%s)
systemctl restart docker
journalctl --since @$since _SYSTEMD_INVOCATION_ID=$run`,
  );
  expect(log).toContain('Daemon shutdown complete');
  expect(log).not.toContain('Unable to connect to plugin');
  const request = { via: addressOf(master), host: HOST, path: '/notes', ca: await siteCa() };
  await expect.poll(() => requestSite(request), WAIT).toMatchObject({ status: 200 });
  await expectHealthy();
});

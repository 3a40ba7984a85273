// Runs the host's watchdog against real containers. It stops only the projects in its own directory.
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, rmdir, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  type FreezerCgroup,
  findFreezerCgroups,
  requestFreeze,
  thawCgroup,
} from '../../../src/docker/cgroup-freezer.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { openContainerFreezer } from '../../../src/docker/freezer.ts';
import { createPeerFreezer } from '../../../src/lease/peer-freezer.ts';
import { type HostWatchdog, openWatchdog, threadRenewalFile } from '../../../src/lease/watchdog.ts';
import { sinceBootClock } from '../../../src/lib/clock.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { readIfExists } from '../../../src/lib/files.ts';
import { dockerTools, TINY_IMAGE } from '../../support/docker-tools.ts';
import { logger } from '../peer/support.ts';

const CGROUPS = '/sys/fs/cgroup';
const PRESSURE = '/proc/pressure/memory';
const SCRIPT = path.join(import.meta.dirname, '../../../node/watchdog');
const APP = `watched-${process.pid}`;
const PROJECT = `watched${process.pid}`;
const engine = createDockerEngine();
const { now } = sinceBootClock;
let directory: string;
let watchdog: HostWatchdog;
let child: ChildProcess;
let id: string;
let cgroup: FreezerCgroup;

vi.setConfig({ testTimeout: 60_000, hookTimeout: 300_000 });
const until = (check: () => Promise<void> | void) => vi.waitFor(check, { timeout: 30_000, interval: 100 });

async function isFrozen(target = cgroup): Promise<boolean> {
  const file = path.join(target.directory, target.version === 1 ? 'freezer.state' : 'cgroup.freeze');
  return ['FROZEN', '1'].includes((await readFile(file, 'utf8')).trim());
}

function startWatchdog(env: Record<string, string> = {}, run = directory): void {
  child = spawn(SCRIPT, [run, directory], { env: { ...process.env, ...env }, stdio: 'ignore' });
}

/** Waits for a round that has begun after the call. */
async function afterRound(): Promise<void> {
  const calledAt = now();
  await until(() => expect(watchdog.appliedAt()).toBeGreaterThan(calledAt));
}

describe.runIf(process.platform === 'linux' && process.getuid?.() === 0)('the watchdog', () => {
  beforeAll(dockerTools);
  beforeEach(async () => {
    directory = await mkdtemp(path.join(tmpdir(), 'covey-watchdog-'));
    watchdog = openWatchdog(directory, sinceBootClock, logger);
    const { stdout } = await runCommand('docker', [
      ...['run', '--detach', '--name', APP, '--network', 'none', '--restart', 'always'],
      ...['--label', `com.docker.compose.project=${PROJECT}`, TINY_IMAGE, 'sleep', '600'],
    ]);
    id = stdout.trim();
    cgroup = (await findFreezerCgroups(CGROUPS, [id])).get(id) as FreezerCgroup;
  });
  afterEach(async () => {
    child.kill();
    await once(child, 'exit');
    await thawCgroup(cgroup);
    await engine.removeContainer(APP, { force: true });
    await rm(directory, { recursive: true });
  });

  it('freezes an app at its deadline, and thaws it after a renewal, which a restarted peer must not do', async () => {
    const valid = [{ app: APP, freezeAt: now() + 60_000, killAt: now() + 60_000 }];
    watchdog.setDeadlines([...valid, { app: `${APP}0`, freezeAt: 0, killAt: 0 }]);
    startWatchdog();
    await afterRound();
    expect(await isFrozen()).toBe(false);

    watchdog.setDeadlines([{ app: APP, freezeAt: now(), killAt: now() + 60_000 }]);
    await until(async () => expect(await isFrozen()).toBe(true));
    await writeFile(path.join(directory, 'frozen.json'), JSON.stringify([cgroup]));
    child.kill('SIGSTOP');
    try {
      await openContainerFreezer({ engine, stateDir: directory, isFenced: watchdog.hasFrozen, logger });
      expect(await isFrozen()).toBe(true);
    } finally {
      child.kill('SIGCONT');
    }

    watchdog.setDeadlines(valid);
    await until(async () => expect([await isFrozen(), watchdog.hasFrozen(id)]).toEqual([false, false]));
    expect(watchdog.takeKilled([APP])).toEqual([]);
  });

  it('freezes all containers in time if writes to its log block', async () => {
    const { stdout } = await runCommand('docker', [
      ...['run', '--detach', '--name', `${APP}-db`, '--network', 'none'],
      ...['--label', `com.docker.compose.project=${PROJECT}`, TINY_IMAGE, 'sleep', '600'],
    ]);
    const [second] = (await findFreezerCgroups(CGROUPS, [stdout.trim()])).values();
    onTestFinished(async () => {
      await thawCgroup(second);
      await engine.removeContainer(`${APP}-db`, { force: true });
    });
    watchdog.setDeadlines([{ app: APP, freezeAt: 0, killAt: now() + 600_000 }]);
    const withFullPipe =
      'mkfifo "$1/log"; exec 2<> "$1/log"; timeout 1 cat /dev/zero >&2; exec "$0" "$1" "$1"';
    child = spawn('sh', ['-c', withFullPipe, SCRIPT, directory], { stdio: 'ignore' });
    await until(async () => expect([await isFrozen(), await isFrozen(second)]).toEqual([true, true]));
  });

  // To kill a frozen container, runc sends SIGKILL to its first process only, and then thaws it.
  it('lets no process run if another program thaws the container, and continues all after a renewal', async () => {
    await runCommand('docker', ['exec', '--detach', APP, 'sh', '-c', 'while :; do echo >> /log; done']);
    const [pid] = (await readFile(path.join(cgroup.directory, 'cgroup.procs'), 'utf8')).split('\n');
    const written = async () => (await stat(`/proc/${pid}/root/log`)).size;
    await until(async () => expect(await written()).toBeGreaterThan(0));
    watchdog.setDeadlines([{ app: APP, freezeAt: 0, killAt: now() + 600_000 }]);
    startWatchdog();
    await afterRound();
    await afterRound();
    const whenFrozen = await written();
    await thawCgroup(cgroup);
    await afterRound();
    expect(await written()).toBe(whenFrozen);

    // The peer does this if the watchdog is late.
    child.kill('SIGSTOP');
    watchdog.setDeadlines([]);
    watchdog.markFrozen(id, false);
    child.kill('SIGCONT');
    await until(async () => expect(await written()).toBeGreaterThan(whenFrozen));
  });

  it('locks its code in memory', async () => {
    startWatchdog();
    await afterRound();
    expect(await readFile(`/proc/${child.pid}/status`, 'utf8')).toMatch(/^VmLck:\s+[1-9]/m);
  });

  it('postpones the freeze by the renewals of the thread, if they continue those of the keeper', async () => {
    const validAt = Math.floor(now()) - 20_000;
    const renewFrom = (since: number) =>
      writeFile(threadRenewalFile(directory), `${since} ${Math.floor(now()) + 60_000}`);
    watchdog.setDeadlines([{ app: APP, freezeAt: validAt + 8_000, killAt: now() + 60_000, validAt }]);
    await renewFrom(validAt + 1);
    startWatchdog();
    await until(async () => expect(await isFrozen()).toBe(true));
    await renewFrom(validAt);
    await until(async () => expect(await isFrozen()).toBe(false));
  });

  /** Starts the watchdog on a node that seems to have 200 MB. */
  async function startWithMemory() {
    const [meminfo, pressure] = [path.join(directory, 'meminfo'), path.join(directory, 'pressure')];
    // The files are not truncated, because the watchdog could read an empty one.
    const write = (file: string, text: string) => writeFile(file, text, { flag: 'r+' });
    const digits = (value: number) => `${value}`.padStart(6, '0');
    async function set(availablePercent: number, stalls: { some: number; full: number }) {
      await write(pressure, `some avg10=${digits(stalls.some)}\nfull avg10=${digits(stalls.full)}\n`);
      await write(meminfo, `MemTotal: 200000 kB\nMemAvailable: ${digits(availablePercent * 2_000)} kB\n`);
    }
    await Promise.all([meminfo, pressure].map((file) => writeFile(file, '')));
    await set(25, { some: 0, full: 0 });
    const mounts = `mount --bind "$1" /proc/meminfo && mount --bind "$2" ${PRESSURE}`;
    const command = [
      'sh',
      '-c',
      `${mounts} && exec "$3" "$4" "$4"`,
      'sh',
      meminfo,
      pressure,
      SCRIPT,
      directory,
    ];
    child = spawn('unshare', ['--mount', ...command], { stdio: 'ignore' });
    await afterRound();
    return set;
  }

  /** Adds a process with that much memory to a container's cgroups, and returns its ID. */
  async function allocate({ directory: cgroupDirectory }: FreezerCgroup, megabytes: number) {
    const perl = 'vec($data, $ARGV[0] - 1, 8) = 1; $| = 1; print "allocated"; sleep 600';
    const join =
      'for each in /sys/fs/cgroup/memory/$0 /sys/fs/cgroup/$1; do [ ! -d $each ] || echo $$ > $each/cgroup.procs; done';
    const relative = path.relative(CGROUPS, cgroupDirectory);
    const script = `${join}; exec perl -e "$2" "$3"`;
    const hog = spawn('sh', [
      '-c',
      script,
      relative.replace('freezer/', ''),
      relative,
      perl,
      `${megabytes * 1e6}`,
    ]);
    onTestFinished(() => void hog.kill('SIGKILL'));
    await once(hog.stdout, 'data');
    return `${hog.pid}`;
  }

  const scoreOf = async (pid: string) =>
    (await readIfExists(`/proc/${pid}/oom_score_adj`))?.trim() ?? 'killed';

  it.runIf(existsSync(PRESSURE)).each([
    ['all tasks wait for memory', 60_000, 3, { some: 60, full: 60 }],
    ['the lease is late', 4_900, 8, { some: 60, full: 0 }],
  ])(
    'kills the process that has grown, and not a larger one, if %s',
    async (_, leaseMs, available, stalls) => {
      const { stdout } = await runCommand('docker', [
        ...['run', '--detach', '--name', `${APP}-db`, '--network', 'none'],
        ...['--label', `com.docker.compose.project=${PROJECT}db`, TINY_IMAGE, 'sleep', '600'],
      ]);
      onTestFinished(() => engine.removeContainer(`${APP}-db`, { force: true }));
      const [other] = (await findFreezerCgroups(CGROUPS, [stdout.trim()])).values();
      const database = await allocate(other, 80);
      watchdog.setApps([PROJECT, `${PROJECT}db`]);
      const setMemory = await startWithMemory();
      const leak = await allocate(cgroup, 60);
      const scores = () => Promise.all([leak, database].map(scoreOf));

      await setMemory(available, { some: 0, full: 0 });
      await until(async () => expect(await scores()).toEqual(['1000', '0']));
      await setMemory(25, { some: 60, full: 60 });
      await until(async () => expect(await scores()).toEqual(['0', '0']));
      expect(watchdog.takeMemoryKills()).toEqual([]);

      await setMemory(available, stalls);
      watchdog.setDeadlines([{ app: 'neighbor', freezeAt: now() + leaseMs, killAt: now() + 600_000 }]);
      await until(async () => expect(await scoreOf(leak)).toBe('killed'));
      await setMemory(25, stalls);
      expect([await scoreOf(database), watchdog.takeMemoryKills()]).toEqual([
        expect.stringMatching(/^\d/),
        [id],
      ]);
      expect(await engine.container(APP)).toMatchObject({ state: 'running', restarts: 0 });
    },
  );

  it.runIf(existsSync(PRESSURE))('kills a frozen app only if the node is out of memory', async () => {
    watchdog.setApps([PROJECT]);
    const setMemory = await startWithMemory();
    await allocate(cgroup, 60);
    await setMemory(25, { some: 60, full: 60 });
    watchdog.setDeadlines([{ app: APP, freezeAt: 0, killAt: now() + 600_000 }]);
    await afterRound();
    await afterRound();
    expect([await isFrozen(), watchdog.takeMemoryKills()]).toEqual([true, []]);
    await setMemory(1, { some: 60, full: 60 });
    await until(() => expect(watchdog.takeKilled([APP])).toMatchObject([{ app: APP }]));
    await until(async () => expect(await engine.container(APP)).toMatchObject({ state: 'exited' }));
  });

  it('takes over from a peer that has frozen an app in its absence', async () => {
    const freeze = createPeerFreezer({ engine, watchdog, cgroups: CGROUPS, logger });
    const freezeApp = () =>
      until(async () => expect([await freeze([APP]), await isFrozen()]).toEqual([true, true]));
    await freezeApp();
    expect([await freeze([]), await isFrozen(), watchdog.hasFrozen(id)]).toEqual([true, false, false]);
    await freezeApp();
    startWatchdog();
    await until(async () => expect([await isFrozen(), watchdog.hasFrozen(id)]).toEqual([false, false]));
  });

  it('kills the apps of the stored lease after a boot, so that Docker does not restart them', async () => {
    await writeFile(
      path.join(directory, 'lease.json'),
      JSON.stringify({ incarnation: 'a', watched: [PROJECT] }),
    );
    startWatchdog();
    await until(() => expect(watchdog.takeKilled([APP, 'other'])).toMatchObject([{ app: APP }]));
    await until(async () =>
      expect(await engine.container(APP)).toMatchObject({ state: 'exited', restarts: 0 }),
    );
  });

  it('stops a container that Docker starts after the deadline, before its command runs', async () => {
    watchdog.setDeadlines([{ app: APP, freezeAt: 0, killAt: 0 }]);
    startWatchdog();
    await afterRound();
    const run = ['run', '--rm', '--network', 'none', '--label', `com.docker.compose.project=${PROJECT}`];
    const write = ['--volume', `${directory}:/out`, TINY_IMAGE, 'sh', '-c', ': > /out/written'];
    await expect(runCommand('docker', [...run, ...write])).rejects.toThrow();
    expect(await readIfExists(path.join(directory, 'written'))).toBeUndefined();
  });

  it('kills an app without Docker', async () => {
    const [pid] = (await readFile(path.join(cgroup.directory, 'cgroup.procs'), 'utf8')).split('\n');
    watchdog.setDeadlines([{ app: APP, freezeAt: 0, killAt: 0 }]);
    startWatchdog({ DOCKER_HOST: `unix://${directory}/missing.sock` });
    await until(async () => expect(await readIfExists(`/proc/${pid}/cmdline`)).toBeFalsy());
  });

  it("finds the containers if Docker's command line sets its data directory", async () => {
    const root = path.join(directory, 'docker data');
    const other = randomBytes(32).toString('hex');
    const moved = path.join(path.dirname(cgroup.directory), other);
    await mkdir(path.join(root, 'containers', other), { recursive: true });
    const config = { Labels: { 'com.docker.compose.project': `${PROJECT}moved` } };
    await writeFile(path.join(root, 'containers', other, 'config.v2.json'), JSON.stringify(config));
    await mkdir(moved);
    onTestFinished(() => rmdir(moved));
    const daemon = spawn('sh', ['-c', 'read -r line', 'dockerd', '--data-root', root]);
    onTestFinished(() => void daemon.kill());
    await writeFile(path.join(directory, 'docker.pid'), `${daemon.pid}`);
    const run = path.join(directory, 'covey');
    const ofRun = openWatchdog(run, sinceBootClock, logger);
    ofRun.setDeadlines([{ app: `${APP}-moved`, freezeAt: 0, killAt: now() + 60_000 }]);
    startWatchdog({}, run);
    await vi.waitFor(() => expect(ofRun.hasFrozen(other)).toBe(true), 10_000);
  });

  it('ignores the deadlines once an older peer has stored its lease', async () => {
    await writeFile(path.join(directory, 'lease.json'), JSON.stringify({ incarnation: 'a', apps: [APP] }));
    watchdog.setDeadlines([{ app: APP, freezeAt: 0, killAt: 0 }]);
    await writeFile(path.join(directory, 'watchdog', `frozen.${id}`), '');
    await requestFreeze(cgroup);
    startWatchdog();
    await until(async () => expect(await isFrozen()).toBe(false));
    expect(watchdog.appliedAt()).toBeUndefined();
  });

  it('thaws a container that a dead peer has frozen for a snapshot, after the freeze limit', async () => {
    await writeFile(path.join(directory, 'frozen.json'), JSON.stringify([cgroup]));
    await until(async () => expect(await requestFreeze(cgroup)).toBe(true));
    const frozenAt = now();
    startWatchdog();
    await until(async () => expect(await isFrozen()).toBe(false));
    expect(now() - frozenAt).toBeGreaterThan(10_000);
  });
});

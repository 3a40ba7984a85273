import { appendFile, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { LOWEST_PRIORITY } from '../../../src/docker/compose/pinned.ts';
import { runCommand } from '../../../src/lib/command.ts';

// A directory imitates /proc, Docker's files and the cgroups of a host with systemd.
// test/full/priorities.test.ts reads the values of a real kernel.
const SCRIPT = path.join(import.meta.dirname, '../../../node/priorities');
const MIB = 1024 * 1024;
const STEP = 'x1'.repeat(12).concat('z');

let root = '';
beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'covey-priorities-'));
});
afterEach(() => rm(root, { recursive: true }));

async function write(directory: string, files: Record<string, string>): Promise<void> {
  await mkdir(path.join(root, directory), { recursive: true });
  for (const [name, text] of Object.entries(files)) await writeFile(path.join(root, directory, name), text);
}

const readNumber = async (file: string) => Number(await readFile(path.join(root, file), 'utf8'));
const oomScoreOf = (pid: number) => readNumber(`proc/${pid}/oom_score_adj`);
const adjust = () => runCommand('perl', [SCRIPT, '--once', root]);

const composeLabels = (project: string, service: string) => ({
  'com.docker.compose.config-hash': '1',
  'com.docker.compose.project': project,
  'com.docker.compose.service': service,
});

/** Returns the cgroup of a new container whose first process is `pid`. */
async function addContainer(pid: number, config: object, hostConfig: object = {}): Promise<string> {
  const id = `${pid}`.padStart(64, 'a');
  await write(`var/lib/docker/containers/${id}`, {
    'config.v2.json': JSON.stringify({ State: { Pid: pid }, Config: config }),
    'hostconfig.json': JSON.stringify(hostConfig),
  });
  return `/system.slice/docker-${id}.scope`;
}

const VERSIONS = [
  {
    version: 1,
    cpu: (cgroup: string, file = 'cpu.shares') => `sys/fs/cgroup/cpu${cgroup}/${file}`,
    io: (cgroup: string) => `sys/fs/cgroup/blkio${cgroup}/blkio.bfq.weight`,
    memory: (cgroup: string) => `sys/fs/cgroup/memory${cgroup}/memory.swappiness`,
    membership: (cgroup: string) => `4:memory:${cgroup}\n3:blkio:${cgroup}\n2:cpu,cpuacct:${cgroup}\n0::/\n`,
    weights: { service: 10_240, normal: 1_024, background: 102 },
  },
  {
    version: 2,
    cpu: (cgroup: string, file = 'cpu.weight') => `sys/fs/cgroup${cgroup}/${file}`,
    io: (cgroup: string) => `sys/fs/cgroup${cgroup}/io.weight`,
    memory: (cgroup: string) => `sys/fs/cgroup${cgroup}/memory.low`,
    membership: (cgroup: string) => `0::${cgroup}\n`,
    weights: { service: 1_000, normal: 100, background: 10 },
  },
];

describe.each(VERSIONS)('cgroup v$version', ({ version, cpu, io, memory, membership, weights }) => {
  /** The value of a setting that the script has not changed. */
  const UNCHANGED = 7;
  const setFile = (file: string, text: string) => write(path.dirname(file), { [path.basename(file)]: text });

  async function addCgroup(cgroup: string): Promise<void> {
    for (const file of [cpu, io, memory]) await setFile(file(cgroup), `${UNCHANGED}`);
    await appendFile(path.join(root, cpu(cgroup, 'cgroup.procs')), '');
  }

  /** A process with a higher PID has started later. */
  async function addProcess(pid: number, cgroup: string, { parent = 1, environment = '' } = {}) {
    await addCgroup(cgroup);
    await appendFile(path.join(root, cpu(cgroup, 'cgroup.procs')), `${pid}\n`);
    await write(`proc/${pid}`, {
      cgroup: membership(cgroup),
      stat: `${pid} (a) name) S ${parent} ${'0 '.repeat(17)}${pid} 0\n`,
      environ: `PATH=/bin\0${environment}\0`,
      oom_score_adj: `${UNCHANGED}`,
    });
  }

  async function addService(pid: number, name: string, project = 'covey'): Promise<string> {
    const cgroup = await addContainer(pid, { Labels: composeLabels(project, name) });
    await addProcess(pid, cgroup);
    return cgroup;
  }

  const settingsOf = (pid: number, cgroup: string) =>
    Promise.all([readNumber(cpu(cgroup)), readNumber(io(cgroup)), oomScoreOf(pid)]);

  beforeEach(async () => {
    if (version === 2) await write('sys/fs/cgroup', { 'cgroup.controllers': 'cpu io memory' });
    await addCgroup('/system.slice');
  });

  it.each(['peer', 'consul', 'haproxy', 'caddy'])('gives the service %s priority', async (name) => {
    const cgroup = await addService(10, name);
    await adjust();
    expect(await settingsOf(10, cgroup)).toEqual([weights.service, 1_000, -500]);
    const [own, ancestor] = [await readNumber(memory(cgroup)), await readNumber(memory('/system.slice'))];
    if (version === 1) expect([own, ancestor]).toEqual([0, UNCHANGED]);
    else expect([own >= 32 * MIB, ancestor]).toEqual([true, 384 * MIB]);
  });

  it('keeps a higher memory protection of an ancestor', async () => {
    await addService(10, 'consul');
    await setFile(memory('/system.slice'), `${1_000 * MIB}`);
    await adjust();
    expect(await readNumber(memory('/system.slice'))).toBe(1_000 * MIB);
  });

  it("does not change an app's container that has the name of a service", async () => {
    const cgroup = await addService(10, 'caddy', 'shop');
    await adjust();
    expect(await settingsOf(10, cgroup)).toEqual([UNCHANGED, UNCHANGED, UNCHANGED]);
  });

  it("moves the peer's commands out of its cgroup, by their priority", async () => {
    const cgroup = await addService(10, 'peer');
    await addProcess(11, cgroup, { parent: 10 });
    await addProcess(12, cgroup, { parent: 11, environment: 'IN_COVEY_BACKGROUND=1' });
    // The init process has adopted this command.
    await addProcess(13, cgroup, { parent: 10 });
    const [normal, background] = ['/system.slice/covey-normal', '/system.slice/covey-background'];
    for (const each of [normal, background]) await addCgroup(each);
    await adjust();
    expect(await settingsOf(11, cgroup)).toEqual([weights.service, 1_000, -500]);
    expect(await settingsOf(12, background)).toEqual([weights.background, 10, 1_000]);
    expect(await settingsOf(13, normal)).toEqual([weights.normal, 100, 0]);
    expect(await readNumber(cpu(background, 'cgroup.procs'))).toBe(12);
    expect(await readNumber(cpu(normal, 'cgroup.procs'))).toBe(13);
  });

  it("leaves the launcher in the peer's cgroup, so that its commands are moved like the others", async () => {
    const cgroup = await addService(10, 'peer');
    await addProcess(11, cgroup, { parent: 10 });
    await addProcess(12, cgroup, { parent: 11 });
    await write('proc/12', { cmdline: 'perl\0/app/src/volumes/launcher.pl\0' });
    await addCgroup('/system.slice/covey-normal');
    await adjust();
    expect(await readNumber(cpu('/system.slice/covey-normal', 'cgroup.procs'))).toBe(0);
  });

  it.each([
    ['the systemd driver', `/system.slice/system.slice:docker:${STEP}`, ''],
    ['the cgroupfs driver', '/docker/buildkit', `/${STEP}`],
    ['a tenant', '/covey', `/alice/buildkit/${STEP}`],
  ])('lowers the priority of a BuildKit step of %s', async (_, competing, below) => {
    await addCgroup(competing);
    await addProcess(10, `${competing}${below}`);
    await adjust();
    expect(await settingsOf(10, competing)).toEqual([weights.background, 10, 1_000]);
  });

  it('lowers the priority of a step of the legacy builder, but not of an app without a log', async () => {
    const config = { Image: `sha256:${'b'.repeat(64)}`, Volumes: null };
    const withoutLog = { LogConfig: { Type: 'none' } };
    const step = await addContainer(10, config, withoutLog);
    const app = await addContainer(20, { ...config, Labels: composeLabels('shop', 'web') }, withoutLog);
    await addProcess(10, step);
    await addProcess(20, app);
    await adjust();
    expect(await settingsOf(10, step)).toEqual([weights.background, 10, 1_000]);
    expect(await settingsOf(20, app)).toEqual([UNCHANGED, UNCHANGED, UNCHANGED]);
  });

  it('lowers the I/O weight of an isolated copy', async () => {
    const { oom_score_adj: oomScore, cpu_shares: shares } = LOWEST_PRIORITY;
    const cgroup = await addContainer(10, {}, { OomScoreAdj: oomScore, CpuShares: shares });
    await addProcess(10, cgroup);
    await adjust();
    expect(await settingsOf(10, cgroup)).toEqual([UNCHANGED, 10, UNCHANGED]);
  });

  it('sets the CPU weight if I/O weights are missing and the OOM score cannot be written', async () => {
    const cgroup = await addService(10, 'consul');
    for (const file of [io(cgroup), 'proc/10/oom_score_adj']) await rm(path.join(root, file));
    await mkdir(path.join(root, 'proc/10/oom_score_adj'));
    const { stderr } = await adjust();
    expect(await readNumber(cpu(cgroup))).toBe(weights.service);
    expect(stderr).toMatch(/^Cannot write -500 to \S+\/oom_score_adj: [^\n]+$/);
  });
});

// Measures `covey cp` of one large file between this machine and a volume, compared with rsync over
// SSH to the same volume. Runs in the lab, and also requires rsync and sshd on this machine.
// Usage: `npm run bench:copy -- [--size MB] [--rounds N] [--round-trip MS]... [--other-cli PATH]`
// `--other-cli` also measures another `bin/covey` against the same peer.
// docs/design/benchmarks.md explains the table that it prints.
import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { mustExec } from '../lab/containers.ts';
import * as lab from '../lab/lab.ts';
import { run } from '../lab/run.ts';
import { images, names, root } from '../lab/settings.ts';
import { startSshd } from '../test/support/sshd.ts';
import { type Endpoint, startDelayingRelay } from './copy/delay.ts';
import { sum } from './idle/usage.ts';
import { markdown } from './markdown.ts';
import { operatorEnvironment } from './operator.ts';
import {
  deployReplicatedApp,
  integerOption,
  MASTER,
  printLine,
  runOnNode,
  STORE,
} from './replication/lab-apps.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { median } from './statistics.ts';

const { values } = parseArgs({
  options: {
    size: { type: 'string', default: '5000' },
    rounds: { type: 'string', default: '1' },
    'round-trip': { type: 'string', multiple: true, default: ['0'] },
    'other-cli': { type: 'string' },
  },
});
const megabytes = integerOption('size', values.size, 1, 100_000);
const rounds = integerOption('rounds', values.rounds, 1, 100);
const roundTrips = values['round-trip'].map((text) => integerOption('round-trip', text, 0, 1_000));
const clis = new Map([['covey cp', join(root, 'bin/covey')]]);
if (values['other-cli']) clis.set('other CLI', values['other-cli']);
const MEGABYTE = 1_000_000;

const RSYNC = 'rsync over SSH';
const APP = 'benchcopy';
const NODE_KEY = '/root/bench-copy-key';

const DIRECTIONS = ['upload', 'download'] as const;
type Copier = Record<(typeof DIRECTIONS)[number], () => Promise<unknown>>;

interface Sample {
  tool: string;
  direction: keyof Copier;
  seconds: number;
  /** The CPU time of the master's peer and of this process's children, which include the CLI. */
  cpuSeconds: number;
}

const cleanup = createCleanup();
const signal = stopSignal();
try {
  await lab.up(3, { log: printLine, signal });
  const home = await mkdtemp(join(tmpdir(), 'covey-bench-copy-'));
  cleanup.add(() => rm(home, { recursive: true }));
  const volume = `${STORE}/volumes/${await deployApp()}_data`;
  const local = join(home, 'file');
  const rsyncAt = await prepareRsync(home, volume, local);
  const env = await operatorEnvironment(home);
  await writeFile(local, randomMegabytes(), { signal });
  const rows: string[][] = [];
  for (const roundTripMs of roundTrips) {
    const peer = await delayed('127.0.0.1', { host: await lab.address(MASTER), port: 7700 }, roundTripMs);
    const copiers = new Map([[RSYNC, await rsyncAt(roundTripMs)]]);
    for (const [tool, cli] of clis)
      copiers.set(tool, coveyCopier(cli, local, { ...env, COVEY_PEERS: `${peer.host}:${peer.port}` }));
    rows.push(...rowsOf(await measureRounds(copiers, local, volume), roundTripMs));
  }
  const titles = ['Round trip', `${megabytes} MB`, 'Tool', 'Median', 'Ratio', 'Ratio by round', 'CPU time'];
  printLine(`\n${markdown(titles, rows)}`);
} finally {
  await cleanup.run();
}

/** Each copy is the source of the next one. The tools take turns, so that they get the same load. */
async function measureRounds(copiers: Map<string, Copier>, local: string, volume: string): Promise<Sample[]> {
  const samples: Sample[] = [];
  for (let round = 0; round < rounds; round++)
    for (const [tool, { upload, download }] of round % 2 === 0 ? copiers : [...copiers].toReversed()) {
      samples.push({ tool, direction: 'upload', ...(await measure(upload)) });
      await rm(local);
      samples.push({ tool, direction: 'download', ...(await measure(download)) });
      if ((await stat(local)).size !== megabytes * MEGABYTE) throw new Error('The copy is incomplete.');
      await runOnNode(MASTER, ['rm', `${volume}/file`]);
      printLine(JSON.stringify(samples.slice(-DIRECTIONS.length)));
    }
  return samples;
}

function rowsOf(samples: readonly Sample[], roundTripMs: number): string[][] {
  return DIRECTIONS.flatMap((direction) => {
    const byTool = Map.groupBy(
      samples.filter((each) => each.direction === direction),
      ({ tool }) => tool,
    );
    return [...byTool].map(([tool, own]) => {
      const ratios = own.map(({ seconds }, round) => seconds / Number(byTool.get(RSYNC)?.[round]?.seconds));
      const medianOf = (key: 'seconds' | 'cpuSeconds'): string =>
        `${median(own.map((each) => each[key])).toFixed(1)} s`;
      const byRound = ratios.map((ratio) => ratio.toFixed(2)).join(', ');
      const comparison =
        tool === RSYNC ? ['', '', ''] : [median(ratios).toFixed(2), byRound, medianOf('cpuSeconds')];
      return [`${roundTripMs} ms`, direction, tool, medianOf('seconds'), ...comparison];
    });
  });
}

/** Returns the address at which `target` has this round trip time. A relay listens on `host`. */
async function delayed(host: string, target: Endpoint, roundTripMs: number): Promise<Endpoint> {
  if (roundTripMs === 0) return target;
  return { host, port: await startDelayingRelay(host, target, roundTripMs, cleanup) };
}

function coveyCopier(cli: string, local: string, env: Record<string, string>): Copier {
  const inApp = `${APP}:writer:/data/file`;
  const cp = (from: string, to: string) => run([process.execPath, cli, 'cp', from, to], { env, signal });
  return { upload: () => cp(local, inApp), download: () => cp(inApp, local) };
}

function* randomMegabytes(): Generator<Buffer> {
  for (let index = 0; index < megabytes; index++) yield randomBytes(MEGABYTE);
}

function deployApp(): Promise<string> {
  const app = {
    name: APP,
    files: new URL('soak/app/', import.meta.url),
    services: { writer: { build: '.', init: true, volumes: ['data:/data'] } },
    volumes: { data: { 'covey.replicate': 'off' } },
  };
  return deployReplicatedApp({ ...app, command: 'up' }, cleanup, signal);
}

/** Returns the copier for each round trip time. rsync runs on the master, with the volume at /data. */
async function prepareRsync(
  directory: string,
  volume: string,
  local: string,
): Promise<(roundTripMs: number) => Promise<Copier>> {
  const gateway = (await lab.address(MASTER)).replace(/\d+$/, '1');
  const sshd = await startSshd(directory, gateway);
  if (!sshd) throw new Error('This benchmark requires sshd (package openssh-server).');
  cleanup.add(sshd.stop);
  const input = await readFile(sshd.key, 'utf8');
  await runOnNode(MASTER, ['sh', '-ec', 'umask 077; cat > "$1"', 'sh', NODE_KEY], { input });
  cleanup.add(() => runOnNode(MASTER, ['rm', NODE_KEY]));
  const mounts = [`--volume=${volume}:/data`, `--volume=${NODE_KEY}:/key`];
  const container = ['docker', 'run', '--rm', '--network=host', ...mounts, '--entrypoint=rsync', images.peer];
  const remote = `root@${gateway}:${local}`;
  return async (roundTripMs) => {
    const { port } = await delayed(gateway, { host: gateway, port: sshd.port }, roundTripMs);
    const ssh = `--rsh=ssh -i /key -p ${port} -o StrictHostKeyChecking=accept-new`;
    const rsync = (from: string, to: string) => runOnNode(MASTER, [...container, ssh, from, to], { signal });
    return { upload: () => rsync(remote, '/data/file'), download: () => rsync('/data/file', remote) };
  };
}

/** Times a copy until it is on disk, so that it leaves no work for the next one. */
async function measure(copy: () => Promise<unknown>): Promise<Pick<Sample, 'seconds' | 'cpuSeconds'>> {
  // A lab store is a file on this machine's disk, so its data needs a second `sync`.
  const flush = () => run(['sh', '-c', 'sync; sync'], { signal });
  await flush();
  const peerBefore = await peerCpuSeconds();
  const childrenBefore = await childrenCpuSeconds();
  const startedAt = performance.now();
  await copy();
  await flush();
  const seconds = (performance.now() - startedAt) / 1000;
  const children = (await childrenCpuSeconds()) - childrenBefore;
  return { seconds, cpuSeconds: children + (await peerCpuSeconds()) - peerBefore };
}

async function childrenCpuSeconds(): Promise<number> {
  return cpuSecondsIn(await readFile('/proc/self/stat', 'utf8')).children;
}

async function peerCpuSeconds(): Promise<number> {
  const script =
    'for pid in $(docker top covey-peer -eo pid | tail -n +2); do cat /proc/$pid/stat; done; true';
  const stats = (await mustExec(names.machine(MASTER), ['sh', '-c', script])).trim().split('\n');
  return sum(stats.map(cpuSecondsIn).map(({ own, children }) => own + children));
}

/** Returns the CPU time of a process and of its finished children, from its line in `/proc/PID/stat`. */
function cpuSecondsIn(stat: string): { own: number; children: number } {
  const ticks = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .map(Number);
  return { own: sum(ticks.slice(11, 13)) / 100, children: sum(ticks.slice(13, 15)) / 100 };
}

// Checks that idle volumes cost nothing, that the cost of frequent replication levels off, and that
// the peers return their memory afterwards. Runs in the lab, which must be new. Every second app is
// created with `covey up` and has a snapshot set of two volumes. One app is redeployed every minute.
// Usage: `npm run bench:soak -- [--minutes N] [--apps N] [--idle-seconds N] [--quiet-minutes N]
//   [--retention PATTERN] [--up]`
// `--up` also creates the app that is replicated every five seconds with `covey up`.
// bench/README.md explains the tables that it prints.
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import * as lab from '../lab/lab.ts';
import { until } from '../lab/run.ts';
import { MINUTE_MS, parseRetention } from '../src/lib/durations.ts';
import {
  deployReplicatedApp,
  integerOption,
  MASTER,
  printLine,
  type ReplicatedApp,
  redeployReplicatedApp,
  runOnNode,
  SLAVE,
  STORE,
} from './replication/lab-apps.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { type SoakSample, sampleCluster, startCountingConnections } from './soak/sample.ts';
import { idleVolumesTable, releasedMemoryTable, SOAK_WINDOWS, soakTable } from './soak/tables.ts';

const { values } = parseArgs({
  options: {
    // The default pattern retains every snapshot for an hour, and two windows must follow that.
    minutes: { type: 'string', default: '80' },
    apps: { type: 'string', default: '50' },
    'idle-seconds': { type: 'string', default: '180' },
    'quiet-minutes': { type: 'string', default: '10' },
    retention: { type: 'string', default: '1h:1d:1w:4w:1y' },
    up: { type: 'boolean', default: false },
  },
});
const minutes = integerOption('minutes', values.minutes, 1, 1_440);
const apps = integerOption('apps', values.apps, 0, 200);
const idleSeconds = integerOption('idle-seconds', values['idle-seconds'], 0, 900);
const quietMinutes = integerOption('quiet-minutes', values['quiet-minutes'], 0, 60);
parseRetention(values.retention);

const SAMPLES_PER_MINUTE = 2;

/** An idle peer collects its garbage this often, so a single reading depends on its moment. */
const MEMORY_PERIOD_MS = 2 * MINUTE_MS;
const MEMORY_SAMPLES = 8;

interface SoakApp {
  /** Returns the app with a compose file that differs for each release. */
  ofRelease(release: number): ReplicatedApp;
  container: string;
}

const cleanup = createCleanup();
const deployedApps = createCleanup();
const signal = stopSignal();
try {
  await lab.up(3, { log: printLine, signal });
  await startCountingConnections(cleanup);
  cleanup.add(() => deployedApps.run());
  await pause(MINUTE_MS, undefined, { signal }); // A new peer releases the memory that its start needed.
  const fresh = await sampleMemory();
  const deployed: SoakApp[] = [];
  for (let index = 0; index < apps; index++) deployed.push(await deploy(`${index}`, '1m', index % 2 === 0));
  deployed.push(await deploy('fast', '5s', values.up));
  await until(async () => (await sampleCluster(signal)).lateReplicas === 0 || undefined, {
    timeout: 5 * MINUTE_MS,
    signal,
    describe: () => 'Some volumes have no current replica.',
  });
  if (idleSeconds > 0) await checkIdleVolumes();
  for (const app of deployed) await startWriting(app);
  await soak(deployed);
  const busy = [await sampleCluster(signal)];
  await deployedApps.run();
  const quietMs = Math.max(0, quietMinutes * MINUTE_MS - MEMORY_PERIOD_MS);
  await pause(quietMs, undefined, { signal }); // the period that is measured
  printLine(`\n${releasedMemoryTable({ fresh, busy, quiet: await sampleMemory() }, quietMinutes)}`);
} finally {
  await cleanup.run();
}

/** Deploys an app that does not write yet. */
async function deploy(suffix: string, interval: string, hasSets: boolean): Promise<SoakApp> {
  const name = `bench-soak-${suffix}`;
  const volumes = hasSets ? ['data', 'files'] : ['data'];
  const labels = { 'covey.replicate': interval, 'covey.retention': values.retention };
  const writer = {
    build: '.',
    init: true,
    // Docker's default address pools have room for only about 30 networks.
    network_mode: 'none',
    command: volumes.map((each) => `/${each}`),
    volumes: volumes.map((each) => `${each}:/${each}`),
  };
  const ofRelease = (release: number): ReplicatedApp => ({
    name,
    command: hasSets ? 'up' : 'deploy',
    files: new URL('soak/app/', import.meta.url),
    services: { writer: { ...writer, environment: { RELEASE: `${release}` } } },
    volumes: Object.fromEntries(volumes.map((each) => [each, labels])),
  });
  const project = await deployReplicatedApp(ofRelease(0), deployedApps, signal);
  printLine(`deployed ${name}`);
  return { ofRelease, container: `${project}-writer-1` };
}

async function sampleMemory(): Promise<SoakSample[]> {
  const startedAt = Date.now();
  const samples = [];
  for (let index = 1; index <= MEMORY_SAMPLES; index++) {
    const at = startedAt + (index * MEMORY_PERIOD_MS) / MEMORY_SAMPLES;
    await pause(Math.max(0, at - Date.now()), undefined, { signal });
    samples.push(await sampleCluster(signal));
  }
  return samples;
}

async function startWriting({ container }: SoakApp): Promise<void> {
  await runOnNode(MASTER, ['docker', 'exec', container, 'touch', '/tmp/write'], { signal });
}

async function checkIdleVolumes(): Promise<void> {
  // The work that follows a deploy once, such as measuring its size, is not a cost per interval.
  await pause(MINUTE_MS, undefined, { signal });
  // BTRFS frees deleted subvolumes in the background, which would be counted as writes.
  const settle = 'btrfs filesystem sync "$1"; btrfs subvolume sync "$1"; btrfs filesystem sync "$1"';
  for (const node of [MASTER, SLAVE]) await runOnNode(node, ['sh', '-ec', settle, 'sh', STORE], { signal });
  const before = await sampleCluster(signal);
  await pause(idleSeconds * 1000, undefined, { signal }); // the period that is measured
  printLine(`\n${idleVolumesTable(before, await sampleCluster(signal))}\n`);
}

async function soak(deployed: readonly SoakApp[]): Promise<void> {
  const count = SOAK_WINDOWS * Math.ceil((minutes * SAMPLES_PER_MINUTE) / SOAK_WINDOWS);
  const startedAt = Date.now();
  const samples = [];
  for (let index = 0; index <= count; index++) {
    const minute = (minutes * index) / count;
    await pause(Math.max(0, startedAt + minute * MINUTE_MS - Date.now()), undefined, { signal });
    const sample = await sampleCluster(signal);
    samples.push(sample);
    const { master, slave, lateReplicas } = sample;
    printLine(
      `minute ${minute.toFixed(1)}: ${master.snapshots} and ${slave.snapshots} snapshots, ${master.memoryKib} and ${slave.memoryKib} KiB, ${lateReplicas} late`,
    );
    const app = deployed[Math.floor(index / SAMPLES_PER_MINUTE) % deployed.length];
    if (app === undefined || index % SAMPLES_PER_MINUTE !== 1) continue;
    await redeployReplicatedApp(app.ofRelease(index + 1), signal);
    await startWriting(app);
  }
  printLine(`\n${soakTable(samples, minutes)}`);
}

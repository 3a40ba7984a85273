import { closeSync, openSync, statSync } from 'node:fs';
import { mkdtemp, open, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { findFreezerCgroups, requestFreeze } from '../../../../src/docker/cgroup-freezer.ts';
import { type Container, createDockerEngine } from '../../../../src/docker/engine.ts';
import { openContainerFreezer } from '../../../../src/docker/freezer.ts';
import { createSnapshotSets } from '../../../../src/handlers/volumes/sets/snapshot-sets.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { pathExists, writeIfChanged } from '../../../../src/lib/files.ts';
import { openVolumeStore, type VolumeStore } from '../../../../src/volumes/store.ts';
import { disk, useDisk } from '../../../support/disk-fixture.ts';
import { dockerTools, TINY_IMAGE } from '../../../support/docker-tools.ts';
import { logger } from '../../peer/support.ts';

const CGROUPS = '/sys/fs/cgroup';
const APP = `sets${process.pid}`;
const VOLUMES = [`${APP}_a`, `${APP}_b`];
const WRITER = 'trap exit TERM; while :; do echo >> /a/count; echo >> /b/count; done';
const engine = createDockerEngine();
const { signal } = new AbortController();
const docker = async (...args: string[]) => (await runCommand('docker', args)).stdout;
let store: VolumeStore;
let stateDir: string;
let writer: Container;

vi.setConfig({ testTimeout: 120_000, hookTimeout: 300_000 });
useDisk();

beforeAll(async () => {
  await dockerTools();
  store = await openVolumeStore(disk.path);
  stateDir = await mkdtemp(path.join(tmpdir(), 'covey-state-'));
  for (const volume of VOLUMES) {
    await store.create(volume);
    const options = ['type=none', 'o=bind', `device=${store.volumePath(volume)}`];
    await docker('volume', 'create', ...options.flatMap((option) => ['--opt', option]), volume);
  }
  await docker(
    ...['run', '--detach', '--name', APP, '--network', 'none', '--cpus', '0.5'],
    ...['--label', `com.docker.compose.project=${APP}`, '--label', 'com.docker.compose.oneoff=False'],
    ...['--health-cmd', 'true', '--health-interval', '2s', '--health-retries', '1'],
    ...['--volume', `${VOLUMES[0]}:/a`, '--volume', `${VOLUMES[1]}:/b`, TINY_IMAGE, 'sh', '-c', WRITER],
  );
  await vi.waitFor(
    async () => {
      writer = (await engine.container(APP)) as Container;
      expect(writer.health).toBe('healthy');
    },
    { timeout: 30_000, interval: 250 },
  );
});

afterAll(async () => {
  await engine.removeContainer(APP, { force: true });
  for (const volume of VOLUMES) await engine.removeVolume(volume);
  await rm(stateDir, { recursive: true });
});

const openFreezer = (options: { cgroups?: string } = {}) =>
  openContainerFreezer({ engine, stateDir, logger, cgroups: CGROUPS, ...options });

async function openSets(cgroups = CGROUPS, overrides = {}) {
  const fields = { repo_url: 'r', branch: 'b', master: 'n1', volumes: VOLUMES, settings: {} };
  const apps = [{ name: APP, index: 1, record: parseRecord(APP, JSON.stringify(fields)) }];
  const view = () => ({ apps, maintenance: new Set<string>(), members: [] });
  return createSnapshotSets({
    node: 'n1',
    view,
    store,
    engine,
    freezer: await openFreezer({ cgroups }),
    logger,
    ...overrides,
  });
}

/** Each write appends one byte, so the size of the file is the counter. */
const counterIn = async (directory: string) => (await readFile(path.join(directory, 'count'))).length;
const liveCounter = () => counterIn(store.volumePath(`${APP}_a`));

async function expectWriting(): Promise<void> {
  const before = await liveCounter();
  await expect.poll(liveCounter, { timeout: 10_000 }).toBeGreaterThan(before);
}

async function expectSetsToAgree(cgroups: string, rounds: number): Promise<void> {
  const sets = await openSets(cgroups);
  const reports: string[] = [];
  for (let round = 0; round < rounds; round++) {
    await expectWriting();
    const set = await sets.create(APP, VOLUMES, { signal, report: (text) => reports.push(text) });
    const [a = 0, b = 0] = await Promise.all(
      VOLUMES.map((each) => counterIn(store.snapshotPath(set[each] ?? ''))),
    );
    expect([0, 1]).toContain(a - b);
  }
  expect(reports).toEqual([]);
}

describe('a snapshot set of a running app', () => {
  it('has volumes that differ by at most one write, and causes no Docker event', async () => {
    const since = `${Date.now() / 1000}`;
    await expectSetsToAgree(CGROUPS, 8);
    const filters = ['--filter', `container=${APP}`, '--format', '{{.Action}}'];
    const events = await docker('events', '--since', since, '--until', `${Date.now() / 1000}`, ...filters);
    expect(events.split('\n').filter((action) => action !== '' && !action.startsWith('exec_'))).toEqual([]);
  });

  it('also agrees with the version 2 freezer of a machine that has both versions', async ({ skip }) => {
    const unified = path.join(CGROUPS, 'unified');
    skip(!(await pathExists(unified)), 'The machine has only one cgroup version.');
    await expectSetsToAgree(unified, 2);
  });

  it('does not keep the app frozen while the disk stalls, and is taken again afterwards', async () => {
    const freezes: number[] = [];
    const reports: string[] = [];
    let stall: Promise<unknown> | undefined;
    async function flush(): Promise<void> {
      await store.flush();
      if (stall) return;
      await runCommand('fsfreeze', ['--freeze', disk.path]);
      // The delay is the stall.
      stall = delay(5_000).then(() => runCommand('fsfreeze', ['--unfreeze', disk.path]));
    }
    const sets = await openSets(CGROUPS, {
      store: { ...store, flush },
      onFreeze: (_, ms) => freezes.push(ms),
    });
    const before = (await store.snapshots()).length;
    await sets.create(APP, VOLUMES, { signal, report: (text) => reports.push(text) }).finally(() => stall);
    expect(freezes[0]).toBeLessThan(4_000);
    expect(reports).toEqual([]);
    expect(await store.snapshots()).toHaveLength(before + VOLUMES.length);
  });

  it('is created without a freezer, and the third such set is reported', async () => {
    const sets = await openSets(stateDir);
    const states: string[] = [];
    for (let round = 0; round < 3; round++) {
      expect(Object.keys(await sets.create(APP, VOLUMES, { signal }))).toEqual(VOLUMES);
      states.push((await sets.check.run(signal)).state);
    }
    expect(states).toEqual(['ok', 'ok', 'error']);
    expect((await sets.check.run(signal)).found).toContain(APP);
  });
});

describe('a frozen container', () => {
  it('is thawed if the work fails, and the time of the freeze is reported', async () => {
    const freezer = await openFreezer();
    const fail = () => Promise.reject(new CoveyError('failed', 'The disk is full.'));
    const times: number[] = [];
    await expect(
      freezer.whileFrozen([writer], fail, signal, { onThawed: (ms) => times.push(ms) }),
    ).rejects.toThrow('The disk is full.');
    expect(times).toEqual([expect.any(Number)]);
    await expectWriting();
  });

  it('is thawed at the time limit while the work continues', async () => {
    const freezer = await openFreezer();
    expect((await freezer.whileFrozen([writer], expectWriting, signal, { limitMs: 200 })).problem).toMatch(
      /within|limit/,
    );
  });

  it("is thawed at the time limit while all of the peer's I/O threads are blocked", async () => {
    const fifo = path.join(stateDir, 'fifo');
    await runCommand('mkfifo', [fifo]);
    const size = () => statSync(path.join(store.volumePath(`${APP}_a`), 'count')).size;
    async function work(): Promise<void> {
      const blocked = Array.from({ length: 128 }, async () => (await open(fifo, 'r')).close());
      try {
        await expect.poll(size, { timeout: 8_000 }).toBeGreaterThan(size());
      } finally {
        const descriptor = openSync(fifo, 'r+');
        await Promise.all(blocked);
        closeSync(descriptor);
      }
    }
    const freezer = await openFreezer();
    expect((await freezer.whileFrozen([writer], work, signal, { limitMs: 2_000 })).problem).toMatch(
      /longer than the freeze limit/,
    );
  });

  it('is thawed by an abort while the work continues', async () => {
    const abort = new AbortController();
    const work = () => {
      abort.abort();
      return expectWriting();
    };
    const freezer = await openFreezer();
    expect(
      (await freezer.whileFrozen([writer], work, abort.signal, { limitMs: 60_000 })).problem,
    ).not.toBeNull();
  });

  it('is thawed when the peer starts after a crash', async () => {
    const cgroups = [...(await findFreezerCgroups(CGROUPS, [writer.id])).values()];
    await writeIfChanged(path.join(stateDir, 'frozen.json'), JSON.stringify(cgroups));
    await expect.poll(() => Promise.all(cgroups.map(requestFreeze))).toEqual([true]);
    await openFreezer();
    await expectWriting();
  });

  it('runs a command that was requested during the freeze', async () => {
    const work = async () => {
      const running = engine.exec(writer.id, ['sh', '-c', 'echo ran']);
      await engine.container(APP);
      return { running };
    };
    const { result } = await (await openFreezer()).whileFrozen([writer], work, signal);
    expect(await result.running).toMatchObject({ exitCode: 0, stdout: 'ran\n' });
  });

  // This test stops the container, so it is the last one.
  it('exits cleanly after a stop that was requested during the freeze', async () => {
    const work = async () => {
      const stopping = engine.stopContainer(writer.id);
      await expect.poll(() => engine.stoppingContainers(APP), { timeout: 8_000 }).toEqual([writer.id]);
      return { stopping };
    };
    const { result } = await (await openFreezer()).whileFrozen([writer], work, signal);
    await result.stopping;
    expect(await engine.container(APP)).toMatchObject({ state: 'exited', exitCode: 0 });
  });
});

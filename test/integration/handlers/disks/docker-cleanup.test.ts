import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { pino } from 'pino';
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { aptInstall } from '../../../../lab/host/apt.ts';
import { JOURNAL_PREFIX, RELEASES_PREFIX } from '../../../../src/app/keys.ts';
import { retainedImageName } from '../../../../src/docker/images/image-name.ts';
import { openUnusedImages } from '../../../../src/handlers/disks/unused-images.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { DAY_MS } from '../../../../src/lib/durations.ts';
import { dockerTools, unpackDebian13Packages } from '../../../support/docker-tools.ts';
import { startTestEngine, type TestEngine } from '../../../support/engines.ts';

const REGISTRY = '127.0.0.1:5000';
const { signal } = new AbortController();
const logger = pino({ level: 'silent' });

describe.each(['graph', 'containerd'] as const)('an engine with the %s image store', (kind) => {
  let node: TestEngine;
  let stopRegistry: (() => Promise<unknown>) | undefined;
  let stateDirectory: string;
  let now: number;
  let keys: Record<string, string>;

  beforeAll(async () => {
    node = await startTestEngine(kind);
    const directory = join(node.root, '..');
    await unpackDebian13Packages(['docker-registry'], async (files) => {
      await runCommand('cp', [join(files, 'usr/bin/docker-registry'), directory]);
    });
    const storage = { inmemory: {} };
    await writeFile(
      join(directory, 'registry.yml'),
      JSON.stringify({ version: '0.1', storage, http: { addr: REGISTRY } }),
    );
    // The registry listens in the engine's private network namespace.
    const inNetwork = ['--net', '--target', (await readFile(join(directory, 'pid'), 'utf8')).trim()];
    if ((await execa('which', ['ip'], { reject: false })).failed) await aptInstall(['iproute2']);
    await runCommand('nsenter', [...inNetwork, 'ip', 'link', 'set', 'lo', 'up']);
    const registry = execa('nsenter', [...inNetwork, './docker-registry', 'serve', 'registry.yml'], {
      cwd: directory,
      reject: false,
    });
    stopRegistry = () => Promise.all([registry.kill(), registry]);
    const listening = async () => (await runCommand('nsenter', [...inNetwork, 'ss', '-ltn'])).stdout;
    await vi.waitUntil(async () => (await listening()).includes(REGISTRY), {
      timeout: 30_000,
      interval: 200,
    });
  });
  afterAll(async () => {
    await stopRegistry?.();
    await node.stop();
  });
  beforeEach(async () => {
    stateDirectory = await mkdtemp(join(node.root, '../state-'));
    now = 0;
    keys = {};
  });

  /** Each call reads the state from disk, as after a restart. */
  const open = (overrides: Partial<Parameters<typeof openUnusedImages>[0]> = {}) =>
    openUnusedImages({
      stateDirectory,
      docker: node.engine,
      kv: { list: async (prefix) => [{ value: keys[prefix] ?? '' }] as never },
      isBusy: () => false,
      logger,
      now: () => now,
      ...overrides,
    });
  const idOf = async (name: string) => (await node.engine.imageId(name)) as string;

  async function create(name: string): Promise<string> {
    await writeFile(join(stateDirectory, 'file'), randomBytes(16));
    await runCommand('tar', ['-cf', 'layer.tar', 'file'], { cwd: stateDirectory });
    await node.docker('import', join(stateDirectory, 'layer.tar'), name);
    return idOf(name);
  }

  /** Puts a new image into the registry only. Returns its names there. */
  async function publish(repository: string): Promise<{ name: string; byDigest: string }> {
    const name = `${REGISTRY}/${repository}`;
    await create(name);
    const digest = /digest: (\S+)/.exec(await node.docker('push', name))?.[1];
    await node.docker('rmi', name);
    return { name, byDigest: `${name}@${digest}` };
  }

  async function pull(name: string): Promise<string> {
    await (await open()).trackPull([name], async () => void (await node.docker('pull', name)), signal);
    return idOf(name);
  }

  async function sweepOn(...days: number[]): Promise<void> {
    for (const day of days) {
      now = day * DAY_MS;
      expect(await (await open()).sweep(3 * DAY_MS, signal)).toBe(true);
    }
  }

  test('removes images pulled by tag or digest after three days, and a new pull resets the time', async () => {
    const { name } = await publish('by-tag');
    const ids = [await pull(name), await pull((await publish('by-digest')).byDigest)];
    const present = () => Promise.all(ids.map((id) => node.engine.hasImage(id)));
    await sweepOn(0, 2.9);
    expect(await present()).toEqual([true, true]);
    await pull(name);
    await sweepOn(3);
    expect(await present()).toEqual([true, false]);
    await sweepOn(6);
    expect(await present()).toEqual([false, false]);
  });

  test('retains images of releases, rollbacks, operations, containers and the operator', async () => {
    const reasons: Record<string, (id: string) => unknown> = {
      slave: (id) => node.engine.tagImage(id, retainedImageName('shop', id)),
      rollback: (id) => Object.assign(keys, { [RELEASES_PREFIX]: JSON.stringify({ web: id }) }),
      operation: (id) => Object.assign(keys, { [JOURNAL_PREFIX]: JSON.stringify({ web: id }) }),
      container: (id) => node.docker('create', id, 'never-started'),
      tagged: (id) => node.engine.tagImage(id, 'mine:1'),
    };
    for (const [name, protect] of Object.entries(reasons))
      await protect(await pull((await publish(name)).name));
    const { name } = await publish('pulled-by-operator');
    await node.docker('pull', name);
    await pull(name);
    await node.docker('pull', (await publish('untagged')).byDigest);
    await create('unrelated');
    const list = async () =>
      (await node.engine.listImages()).map(({ id, tags }) => `${id} ${tags.sort()}`).sort();
    const before = await list();
    await sweepOn(0, 100);
    expect(await list()).toEqual(before);
  });

  test('removes the previous peer image, but not the current one', async () => {
    const previous = await create('covey/peer:latest');
    await sweepOn(0);
    await node.docker('tag', await create('next'), 'covey/peer:latest');
    await node.docker('rmi', 'next');
    expect(await node.engine.hasImage(previous)).toBe(true);
    await sweepOn(1, 4);
    expect(await node.engine.hasImage(previous)).toBe(false);
    expect(await node.engine.hasImage('covey/peer:latest')).toBe(true);
  });

  test("removes the image of a node's service after an upgrade has replaced it", async () => {
    const id = await create('haproxy:1');
    await node.docker(
      'create',
      '--name=proxy',
      '--label=com.docker.compose.project=covey',
      'haproxy:1',
      'run',
    );
    await sweepOn(0, 10);
    expect(await node.engine.hasImage(id)).toBe(true);
    await node.docker('rm', 'proxy');
    await sweepOn(11, 14);
    expect(await node.engine.hasImage(id)).toBe(false);
  });

  test('removes nothing during a step or a transfer, or without Consul', async () => {
    const id = await pull((await publish('busy')).name);
    expect(await (await open({ isBusy: () => true })).sweep(0, signal)).toBe(false);
    const images = await open();
    expect(await images.withoutRemovals(() => images.sweep(0, signal))).toBe(false);
    const overtaken = images.sweep(0, signal);
    await images.withoutRemovals(async () => undefined);
    expect(await overtaken).toBe(false);
    const offline = await open({ kv: { list: () => Promise.reject(new Error('no leader')) } });
    await expect(offline.sweep(0, signal)).rejects.toThrow('no leader');
    expect(await node.engine.hasImage(id)).toBe(true);
  });

  test('reduces the build cache to its limit, and retains the built images', async () => {
    for (const name of ['one', 'two', 'three']) {
      const cwd = join(stateDirectory, name);
      await mkdir(cwd);
      await writeFile(join(cwd, 'data'), randomBytes(2e6));
      await writeFile(join(cwd, 'Dockerfile'), 'FROM scratch\nCOPY data /\n');
      await writeFile(join(cwd, 'compose.yml'), 'services: { web: { build: . } }');
      await runCommand('docker', ['compose', 'build'], {
        cwd,
        env: {
          DOCKER_HOST: node.host,
          DOCKER_CONFIG: (await dockerTools()).dockerConfig,
          BUILDX_CONFIG: stateDirectory,
        },
      });
    }
    expect(await node.engine.pruneBuildCache(100e6)).toBe(0);
    expect(await node.engine.pruneBuildCache(5e6)).toBeGreaterThan(1.9e6);
    // The previous call has left a part of the cache.
    expect(await node.engine.pruneBuildCache(1)).toBeGreaterThan(1.9e6);
    await node.docker('save', '--output', join(stateDirectory, 'saved.tar'), 'one-web');
    expect((await readFile(join(stateDirectory, 'saved.tar'))).length).toBeGreaterThan(2e6);
  });
});

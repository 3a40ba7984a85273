import { readFileSync, realpathSync } from 'node:fs';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { deployDirectory, recordSchema } from '../../../../../src/app/record.ts';
import { PINNED_FILE } from '../../../../../src/docker/compose/pinned.ts';
import { readPinnedModel } from '../../../../../src/docker/compose/release-files.ts';
import { concealValues } from '../../../../../src/docker/compose/settings/concealed.ts';
import type { Progress } from '../../../../../src/generated/covey/v1/Progress.ts';
import { parseBackupState } from '../../../../../src/handlers/backups/backup-state.ts';
import { tryBackupHandler } from '../../../../../src/handlers/backups/feature.ts';
import { recordVerificationOutcome } from '../../../../../src/handlers/backups/verification/verification-state.ts';
import { proveBackupHandler } from '../../../../../src/handlers/backups/verification/verify.ts';
import { createSubvolume } from '../../../../../src/volumes/btrfs.ts';
import { useDisk } from '../../../../support/disk-fixture.ts';
import { fakePeers, receivedEvents } from '../../../../support/peers.ts';
import { APP, createBackupCluster, VOLUME } from '../backup-cluster.ts';
import { verifyingNode } from './verifying-node.ts';

useDisk();

const { signal } = new AbortController();
const call = { signal, caller: { name: 'alice', role: 'operator' } } as const;
let cluster: Awaited<ReturnType<typeof createBackupCluster>>;
let node: Awaited<ReturnType<typeof verifyingNode>>;
/** The nodes on which a test restore was requested. */
let triedNodes: string[];

beforeEach(async () => {
  cluster = await createBackupCluster();
  const { of, kv, vault, deps } = cluster;
  await cluster.write('first');
  await vault.set({ app: APP, name: 'key' }, Buffer.from('secret value'), 'alice', signal);
  node = await verifyingNode('n2', of('n2'), cluster);
  triedNodes = [];
  deps.peer = fakePeers(
    {
      TryBackup: (name, { app = '', id = '' }, options) => {
        triedNodes.push(name);
        return receivedEvents(
          tryBackupHandler(node.verify)({ app, id }, { ...options, caller: { name: 'n1', role: 'peer' } }),
        );
      },
    },
    deps.peer,
  );
  deps.memory = { ...deps.memory, nodes: () => [] } as unknown as typeof deps.memory;
  const record = {
    ...cluster.record(),
    ct: { web: 'web' },
    caddyfile: `http://shop.lab {\n reverse_proxy web:${node.port}\n}\n`,
    urls: 'http://shop.lab',
  };
  kv.write(`app/${APP}`, JSON.stringify(record));
  const directory = deployDirectory(of('n2').root, APP, record as Parameters<typeof deployDirectory>[2]);
  const file = `${node.directory}/${VOLUME.replace(/_data$/, '')}/0-0-444/key`;
  const secret = { path: file, name: 'key', uid: 0, gid: 0, mode: 0o444, optional: false };
  const pinnedModel = {
    services: { web: { image: 'web', volumes: [{ type: 'volume', source: 'data', target: '/data' }] } },
    volumes: { data: { name: VOLUME, driver: 'ours' } },
    'x-covey-secrets': { files: [secret], secrets: {}, services: {} },
  };
  await mkdir(directory, { recursive: true });
  await writeFile(join(directory, PINNED_FILE), JSON.stringify(pinnedModel));
  await writeFile(join(directory, 'compose.yaml'), 'services: {}');
  await cluster.set({ keep: '1m:2m' });
});
afterEach(() => rm(node.directory, { recursive: true, force: true }));

const verify = (): Promise<Progress[]> =>
  Array.fromAsync(proveBackupHandler(cluster.deps)({ app: APP, wait: false }, call));
const verificationState = () => parseBackupState([...cluster.kv.entries.values()]).proofs.get(APP);

/** Asserts that the copy has left no container, volume or secret file. */
async function expectNothingLeft() {
  expect(node.docker.containers).toEqual([]);
  expect(await readdir(`${cluster.of('n2').store.root}/backups`)).not.toContain('proof');
  expect(await readdir(node.directory)).toEqual([]);
}

describe('a backup verification', () => {
  it('restores a copy on the slave, checks its response, and cleans up', async () => {
    await cluster.backup();
    await cluster.write('second');
    node.live.text = async () => '<title>second</title>';
    const progress = await verify();
    const done = progress.flatMap(({ step }) => (step?.state === 'DONE' ? [step.id] : []));
    expect(done).toEqual(['load@n2', 'start@n2', 'ask@n2', 'clear@n2']);
    expect(progress.at(-1)?.outcome).toMatchObject({ app: APP });
    const found = `web:${node.port} responds with 200 “first”, the live site responds with 200 “second”; 1 file (5 B)`;
    expect(verificationState()).toMatchObject({
      good: { node: 'n2', found: expect.stringContaining(found) },
    });
    expect([triedNodes, node.docker.secret]).toEqual([['n2'], 'secret value']);
    expect([cluster.did.at(-1), await cluster.read()]).toEqual(['send@n1', 'second']);
    await expectNothingLeft();
  });

  it("starts the copy of an app with settings from the backup's variables, which stay in memory", async () => {
    const { kv, vault, of } = cluster;
    const set = { key: Buffer.alloc(32, 1).toString('base64'), variables: [] };
    const stored = { app: APP, name: '.variables-v1' };
    await vault.set(stored, Buffer.from(JSON.stringify({ format: 1, ...set })), 'alice', signal);
    const record = recordSchema.parse({
      ...cluster.record(),
      settings: { variables: { version: 'v1', names: [] } },
    });
    kv.write(`app/${APP}`, JSON.stringify(record));
    const directory = deployDirectory(of('n2').root, APP, record);
    const model = Object(await readPinnedModel(directory));
    model.services.web.environment = { PASSWORD: 'horse' };
    const files = [{ path: '/memory/values/token', content: 'staple', uid: 0, gid: 0, mode: 0o444 }];
    await writeFile(
      join(directory, PINNED_FILE),
      JSON.stringify(concealValues({ model, files, declared: {} }, set, new Set())),
    );
    await cluster.backup();
    await vault.remove(stored, signal);
    const copyFile = join(of('n2').store.root, 'backups/proof/release', basename(directory), PINNED_FILE);
    const seen: string[] = [];
    node.docker.meanwhile = () => {
      const token = join(node.directory, 'covey-proof/values/token');
      seen.push(realpathSync(copyFile), readFileSync(copyFile, 'utf8'), readFileSync(token, 'utf8'));
    };
    await verify();
    expect(seen).toEqual([
      expect.stringMatching(/^\/dev\/shm\//),
      expect.stringContaining('"PASSWORD":"horse"'),
      'staple',
    ]);
    await expectNothingLeft();
  });

  it("fails with the copy's last log output, and the last verified backup stays recorded", async () => {
    await cluster.backup();
    await verify();
    node.docker.fault = 'no database';
    await expect(verify()).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringContaining('exited with status 1.\n    no database'),
      hint: expect.stringContaining(
        'covey-proof-* belong to the isolated copy that the test restore started',
      ),
    });
    expect(verificationState()).toMatchObject({ good: { node: 'n2' }, failed: { tries: 1 } });
    await expectNothingLeft();
  });

  it('records nothing and removes the copy if it is cancelled', async () => {
    await cluster.backup();
    const stop = new AbortController();
    node.docker.meanwhile = () => stop.abort();
    const stream = proveBackupHandler(cluster.deps)(
      { app: APP, wait: false },
      { ...call, signal: stop.signal },
    );
    await expect(Array.fromAsync(stream)).rejects.toThrow();
    expect(verificationState()).toBeUndefined();
    await expectNothingLeft();
  });

  it('fails without a backup or without a backup store', async () => {
    await expect(verify()).rejects.toMatchObject({
      code: 'not-found',
      message: `There is no backup of ${APP} yet.`,
    });
    cluster.kv.entries.delete('covey/backup-store');
    await expect(verify()).rejects.toThrow('No backup store is configured.');
  });

  it('tries the next node if one lacks space, and fails if no node is live', async () => {
    await cluster.backup();
    const { size } = cluster.restic;
    cluster.restic.size = async () => 1e15;
    await expect(verify()).rejects.toThrow('n2 does not have enough space for a test restore of 909.5 TiB: ');
    expect(triedNodes).toEqual(['n2', 'n1']);
    cluster.restic.size = size;
    for (const name of ['n1', 'n2']) cluster.of(name).isOff = true;
    await expect(verify()).rejects.toThrow(`No live node can run the test restore of ${APP}.`);
  });

  it('fails if the backup lacks a secret or the release', async () => {
    await cluster.vault.remove({ app: APP, name: 'key' }, signal);
    await cluster.backup();
    await expect(verify()).rejects.toThrow(`The backup of ${APP} does not contain the secret key.`);
    const record = cluster.record();
    if (record) await rm(deployDirectory(cluster.of('n2').root, APP, record), { recursive: true });
    await cluster.backup();
    await expect(verify()).rejects.toThrow(
      `The backup of ${APP} does not contain a release that can be started.`,
    );
  });
});

it('removes the copy that a crashed peer left behind', async () => {
  const { root } = cluster.of('n2').store;
  await mkdir(`${root}/backups`, { recursive: true });
  await createSubvolume(`${root}/backups/proof`);
  await node.sweep(signal);
  expect(node.docker.removed).toEqual(['covey-proof']);
  expect((await readdir(`${root}/backups`)).map((name) => basename(name))).not.toContain('proof');
});

it('the last verified backup never expires', async () => {
  cluster.backdate();
  await cluster.backup();
  const [{ tags }] = JSON.parse(await cluster.alone('snapshots', '--json', '--tag', APP));
  for (const year of ['2019', '2020']) {
    const old = ['--host', year, '--time', `${year}-01-01 00:00:00`, '--tag', tags.join(',')];
    await cluster.alone('backup', '/etc/hostname', ...old);
  }
  const verified = { node: 'n2', took: 1, found: '', warnings: [], at: Date.parse('2019-01-01T00:00:00Z') };
  await recordVerificationOutcome(cluster.kv, APP, verified);
  await cluster.backup();
  const remaining = JSON.parse(await cluster.alone('snapshots', '--json', '--tag', APP));
  const hosts = remaining.map(({ hostname }: { hostname: string }) => hostname);
  expect([hosts.includes('2019'), hosts.includes('2020')]).toEqual([true, false]);
});

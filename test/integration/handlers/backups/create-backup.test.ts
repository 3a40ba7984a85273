import { readdir, readFile, rename, rm } from 'node:fs/promises';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { RELEASES_PREFIX } from '../../../../src/app/keys.ts';
import { parseBackupState } from '../../../../src/handlers/backups/backup-state.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { disk, useDisk } from '../../../support/disk-fixture.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { APP, createBackupCluster, MEMORY, VOLUME } from './backup-cluster.ts';

useDisk();
afterAll(() => rm(MEMORY, { recursive: true, force: true }));

const { signal } = new AbortController();
let cluster: Awaited<ReturnType<typeof createBackupCluster>>;

beforeEach(async () => {
  cluster = await createBackupCluster();
  await cluster.write('first');
  await cluster.vault.set({ app: APP, name: 'key' }, Buffer.from('secret value'), 'alice', signal);
});

const lastBackups = () => parseBackupState([...cluster.kv.entries.values()]).last.get(APP);

describe('a backup', () => {
  it('is uploaded by the slave, contains everything that the app needs, and leaves no files behind', async () => {
    const { set, backup, did, sent, of, alone } = cluster;
    await set();
    const progress = await backup();
    expect([did, sent]).toEqual([['survey@n1', 'keep@n1', 'send@n1'], ['n2']]);
    expect(of('n1').state).toBe('running');
    const planned = progress.flatMap(({ plan }) => plan?.steps ?? []).map(({ id }) => id);
    expect(planned.at(-1)).toBe('backup@n2');
    expect(progress.at(-1)?.outcome).toMatchObject({ app: APP, snapshots: [expect.any(String)] });
    expect(progress.find(({ plan }) => plan)?.plan).toMatchObject({
      operation: 'snapshot',
      purpose: 'backup',
    });
    const [stored] = JSON.parse(await alone('snapshots', '--json', '--tag', APP));
    expect(progress.at(-1)?.outcome?.backup).toEqual({ id: stored.id, bytes: expect.any(Number) });
    const files = await alone('ls', 'latest', '--tag', APP);
    for (const file of [`/volumes/${VOLUME}/row`, '/secrets/key', '/app.json', `/release/${APP}-`])
      expect(files).toContain(file);
    expect(await alone('dump', 'latest', `/volumes/${VOLUME}/row`, '--tag', APP)).toBe('first');
    expect(lastBackups()).toMatchObject({ good: { node: 'n2' } });
    expect(await readdir(`${of('n2').store.root}/backups`)).toEqual([]);
    expect(await readdir(`${MEMORY}/covey-backups`)).not.toContain(APP);
  });

  it('is uploaded by the master if the slave is down', async () => {
    await cluster.set();
    cluster.of('n2').isOff = true;
    await cluster.backup();
    expect(cluster.sent).toEqual(['n1']);
  });

  it('is uploaded by the master if the slave lacks one of its images', async () => {
    const { kv, of, record, set, backup, sent } = cluster;
    const images = { node: 'n1', ids: { 'shop-web': 'sha256:a' } };
    kv.write(
      `${RELEASES_PREFIX}${APP}`,
      JSON.stringify({ releases: [{ record: record(), images, ended: null }] }),
    );
    for (const node of ['n1', 'n2'])
      Object.assign(of(node).engine, {
        hasImage: async () => node === 'n1',
        pulledAs: async () => undefined,
        image: async () => undefined,
      });
    await set();
    expect(JSON.stringify(await backup())).toContain('n2 does not have all images');
    expect(sent).toEqual(['n1']);
  });

  it('is uploaded by the master if the replica is damaged', async () => {
    cluster.deps.memory = fakeMemory({
      nodes: [{ name: 'n2', volumes: [{ volume: VOLUME, isDamaged: true }] }],
    });
    await cluster.set();
    expect(JSON.stringify(await cluster.backup())).toContain(`n2 has a damaged copy of volume ${VOLUME}`);
    expect(cluster.sent).toEqual(['n1']);
  });

  it('that fails is recorded with its error, and the last successful one stays recorded', async () => {
    await expect(cluster.backup()).rejects.toMatchObject({
      code: 'refused',
      message: 'No backup store is configured.',
    });
    await cluster.set();
    await cluster.backup();
    const { url } = cluster;
    await rename(url, `${url}.away`);
    const missingRepository = { code: 'not-found', message: `There is no repository at ${url}.` };
    await expect(cluster.backup()).rejects.toMatchObject(missingRepository);
    await expect(cluster.backup()).rejects.toMatchObject(missingRepository);
    expect(lastBackups()).toMatchObject({
      good: { node: 'n2' },
      failed: { tries: 2, error: missingRepository.message },
    });
    await rename(`${url}.away`, url);
    await cluster.backup();
    expect(lastBackups()?.failed).toBeUndefined();
  });

  it('fails if secrets would be written to disk', async () => {
    const other = await createBackupCluster({ memory: disk.path });
    await other.set();
    await expect(other.backup()).rejects.toThrow(
      'is not an in-memory file system, so secrets would be written to disk.',
    );
  });

  it('removes expired backups, but never the newest one', async () => {
    cluster.backdate();
    await cluster.set({ keep: '1m:2m' });
    await cluster.backup();
    const old = ['--tag', APP, '--host', 'old', '--time', '2020-01-01 00:00:00'];
    const tag = JSON.parse(await cluster.alone('snapshots', '--json', '--tag', APP))[0].tags.join(',');
    await cluster.alone('backup', '/etc/hostname', ...old, '--tag', tag);
    await cluster.backup();
    const remaining = JSON.parse(await cluster.alone('snapshots', '--json', '--tag', APP));
    expect(remaining.map(({ hostname }: { hostname: string }) => hostname)).not.toContain('old');
    expect(remaining.length).toBeGreaterThan(0);
  });
});

describe('an app with backup settings', () => {
  const commandInWeb = (line: string) => ({ service: 'web', command: ['sh', '-c', line] });
  const commands = {
    before: commandInWeb('echo dump > dump; mkdir cache; echo x > cache/page'),
    after: commandInWeb('rm dump'),
  };
  let ran: string[];

  beforeEach(async () => {
    const { kv, record, of, set } = cluster;
    const backup = { ...commands, keep: '1m:2m', exclude: [`${VOLUME}/cache/*`] };
    kv.write(`app/${APP}`, JSON.stringify({ ...record(), backup }));
    ran = [];
    const cwd = of('n1').store.volumePath(VOLUME);
    of('n1').exec = async ([shell = '', ...args]) => {
      ran.push(args.at(-1) ?? '');
      return (await runCommand(shell, args, { cwd, accept: [0, 1] })).exitCode;
    };
    await set();
  });

  it('runs the before command ahead of the snapshot, and the after command ahead of the upload', async () => {
    const { backup, did, of, alone } = cluster;
    await backup();
    expect(did).toEqual(['survey@n1', 'command-before@n1', 'keep@n1', 'command-after@n1', 'send@n1']);
    const files = await alone('ls', 'latest', `/volumes/${VOLUME}`, '--recursive', '--tag', APP);
    expect(files).toContain(`/volumes/${VOLUME}/dump`);
    expect(files).toContain(`/volumes/${VOLUME}/cache`);
    expect(files).not.toContain('page');
    expect(await readdir(of('n1').store.volumePath(VOLUME))).not.toContain('dump');
  });

  it('runs the after command even if the before command fails', async () => {
    const { backup, kv, record } = cluster;
    const failing = { ...commands, before: commandInWeb('touch dump; exit 1') };
    kv.write(`app/${APP}`, JSON.stringify({ ...record(), backup: failing }));
    await expect(backup()).rejects.toThrow('The pre-backup command exited with 1.');
    // There are two attempts: one for an upload by the slave, then one by the master.
    expect(ran).toEqual(['touch dump; exit 1', 'rm dump', 'touch dump; exit 1', 'rm dump']);
  });

  it('runs no command while it is stopped', async () => {
    cluster.of('n1').state = 'exited';
    await cluster.backup();
    expect(ran).toEqual([]);
  });

  it('retains its backups according to its own setting', async () => {
    const { backup, alone, backdate } = cluster;
    backdate();
    await backup();
    const [{ tags }] = JSON.parse(await alone('snapshots', '--json', '--tag', APP));
    const old = ['--tag', tags.join(','), '--host', 'old', '--time', '2020-01-01 00:00:00'];
    await alone('backup', '/etc/hostname', ...old);
    await backup();
    expect(await alone('snapshots', '--tag', APP)).not.toContain('2020-01-01');
  });
});

describe('a restore from a backup', () => {
  beforeEach(async () => {
    await cluster.set();
    await cluster.backup();
    await cluster.write('second');
    cluster.did.length = 0;
  });

  it('takes a safety snapshot, and stops the app only after the download', async () => {
    const { restore, read, of, did } = cluster;
    const progress = await restore();
    const loaded = progress.findIndex(({ step }) => step?.id === 'load@n1' && step.state === 'DONE');
    const stopped = progress.findIndex(({ step }) => step?.id === 'stop@n1');
    expect([loaded > 0, loaded < stopped, await read(), of('n1').state]).toEqual([
      true,
      true,
      'first',
      'running',
    ]);
    expect(did).toContain('promote@n1');
    const [safetySnapshot = ''] = progress.at(-1)?.outcome?.snapshots ?? [];
    expect(safetySnapshot).toMatch(/@\+before-restore$/);
    await restore({ fromBackup: false, snapshots: [safetySnapshot] });
    expect(await read()).toBe('second');
  });

  it('downloads nothing in a dry run', async () => {
    const { restore, read, of } = cluster;
    const { plan } = (await restore({ planOnly: true })).find((progress) => progress.plan) ?? {};
    expect(plan?.snapshots).toEqual([expect.stringMatching(/@\+from-backup$/)]);
    expect((await of('n1').store.snapshots()).filter(({ mark }) => mark === 'from-backup')).toEqual([]);
    await restore({ snapshots: plan?.snapshots ?? [] });
    expect(await read()).toBe('first');
  });

  it('into another volume leaves the app running', async () => {
    const { restore, read, of, did } = cluster;
    await restore({ volumes: ['data'], to: 'shop-old' });
    const old = await readFile(`${of('n1').store.volumePath('shop-old')}/row`, 'utf8');
    expect([old, await read(), did.includes('stop@n1')]).toEqual(['first', 'second', false]);
  });

  it('changes nothing if the backup or the volume does not exist', async () => {
    const { restore, read, did } = cluster;
    await expect(restore({ at: '2001-01-01' })).rejects.toMatchObject({
      code: 'not-found',
      message: `There is no backup of ${APP} from 2001-01-01T23:59:59.999Z or earlier.`,
    });
    await expect(restore({ volumes: ['other'] })).rejects.toMatchObject({ code: 'refused' });
    cluster.kv.write(`app/${APP}`, JSON.stringify({ ...cluster.record(), volumes: ['shop_new'] }));
    await expect(restore()).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringMatching(`of ${APP} from \\S+ does not contain the requested volumes`),
    });
    expect([did, await read()]).toEqual([[], 'second']);
  });

  it('recreates a lost app with its record, data and secrets', async () => {
    const { restore, read, of, record, lose, vault } = cluster;
    await lose();
    const planned = await restore({ planOnly: true, master: 'n1' });
    expect(planned.some(({ plan }) => plan?.steps?.some(({ id }) => id === 'restore@n1'))).toBe(true);
    expect([record(), (await vault.list({ app: APP }, signal)).size]).toEqual([undefined, 0]);
    await restore({ master: 'n1' });
    expect([await read(), of('n1').state]).toEqual(['first', 'running']);
    expect(record()).toMatchObject({ master: 'n1', volumes: [VOLUME] });
    const secretRef = { app: APP, name: 'key' };
    const stored = await vault.find(secretRef, signal);
    expect(stored && (await vault.open(secretRef, stored, signal)).toString()).toBe('secret value');
  });

  it("provides the backup's settings and variables, and warns if a running app has others", async () => {
    const { kv, vault, record, backup, restore, contents, deps } = cluster;
    const useVersion = async (version: string) => {
      await vault.set({ app: APP, name: `.variables-${version}` }, Buffer.from(version), 'alice', signal);
      kv.write(
        `app/${APP}`,
        JSON.stringify({ ...record(), settings: { variables: { version, names: [] } } }),
      );
    };
    await useVersion('older');
    await useVersion('saved');
    await backup();
    await useVersion('newer');
    for (const version of ['older', 'saved'])
      await vault.remove({ app: APP, name: `.variables-${version}` }, signal);
    const progress = await restore({ planOnly: true });
    const warnings = progress.flatMap(({ warning }) => warning ?? []);
    expect(warnings).toContainEqual(expect.stringContaining('have changed since the backup'));
    expect(progress.map(({ warningDetail }) => warningDetail?.reason)).toContain('variables-differ');

    const { id = '' } = (await deps.backups.list(APP, signal)).at(-1) ?? {};
    const request = { app: APP, id, volumes: [], whole: true };
    const loaded = await contents.get('n1')?.load(request, { signal, report: () => undefined });
    expect(loaded?.record?.settings?.variables?.version).toBe('saved');
    expect(loaded?.secrets).toEqual(['.variables-saved']);
  });

  it("is rejected for a tenant's lost app, and leaves no secrets behind", async () => {
    const { kv, restore, lose, backup, record, vault } = cluster;
    kv.write(`app/${APP}`, JSON.stringify({ ...record(), owner: 'agency' }));
    await backup();
    await lose();
    await expect(restore({ master: 'n1' })).rejects.toThrow(
      'belonged to the tenant agency, and only that tenant',
    );
    expect((await vault.list({ app: APP, owner: 'agency' }, signal)).size).toBe(0);
  });

  it('of a lost app fails with an error that names the obstacle', async () => {
    const { restore, lose } = cluster;
    await lose();
    await expect(restore({ master: 'n9' })).rejects.toMatchObject({
      message: `Cannot restore ${APP} on n9: it is not a live node.`,
    });
    await expect(restore({ volumes: ['data'] })).rejects.toMatchObject({
      message: `${APP} no longer exists, so it can only be restored completely.`,
    });
    const { kv, world, contents } = cluster;
    const backupRef = { app: APP, id: 'abc', volumes: [], whole: false };
    await expect(contents.get('n1')?.load(backupRef, { signal, report: () => undefined })).rejects.toThrow(
      `The backup abc of ${APP} no longer exists.`,
    );
    const record = JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1' });
    world.meanwhile = () => kv.write(`app/${APP}`, record);
    await expect(restore({ master: 'n1' })).rejects.toThrow(
      `Another operation deployed ${APP} during the restore.`,
    );
  });
});

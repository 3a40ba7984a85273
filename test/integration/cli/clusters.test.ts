import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { preferPeer, saveCluster } from '../../../src/cli/clusters.ts';
import type { Served } from '../../../src/rpc/server.ts';
import { certificates, covey, start, useCertificates } from './runs.ts';

useCertificates();

let home: string;
beforeEach(async () => {
  home = certificates.dir('home');
  await rm(home, { recursive: true, force: true });
  vi.stubEnv('HOME', home);
});

const addressOf = ({ port }: Served) => `127.0.0.1:${port}`;

/** Those of alice, as texts. */
async function alices() {
  const read = (file: string) => readFile(`${certificates.dir('alice')}/${file}`, 'utf8');
  return { ca: await read('ca.pem'), cert: await read('operator.pem'), key: await read('operator.key') };
}

/** A cluster of one peer, with one app of the cluster's name. */
async function known(name: string): Promise<Served> {
  const served = await start({ Apps: async () => ({ apps: [{ name: `app-of-${name}` }] }) });
  await saveCluster({ name, peers: [addressOf(served)], keys: await alices() });
  return served;
}

/** On a machine that knows clusters, and of which the environment says nothing else. */
const guest = (args: string[], env: Record<string, string> = {}) =>
  covey(args, { HOME: home, COVEY_TLS_DIR: '', ...env });

describe('several clusters', () => {
  test('the first is asked, then the one that is chosen', async () => {
    await known('office');
    await known('club');
    expect((await guest(['apps'])).stdout).toContain('app-of-office');
    const chosen = await guest(['cluster', 'use', 'club']);
    expect(chosen).toMatchObject({ exitCode: 0, stdout: 'The default cluster is now club.' });
    expect((await guest(['apps'])).stdout).toContain('app-of-club');
  });

  test('an option goes before the environment, and that before the one in use', async () => {
    const office = await known('office');
    await known('club');
    await known('lab');
    const asked = async (args: string[], env: Record<string, string>) =>
      /app-of-(\w+)/.exec((await guest(['apps', ...args], env)).stdout)?.[1];
    expect(await asked([], { COVEY_CLUSTER: 'club' })).toBe('club');
    expect(await asked([], { COVEY_CLUSTER: 'club', COVEY_PEERS: addressOf(office) })).toBe('office');
    const env = { COVEY_CLUSTER: 'club', COVEY_PEERS: addressOf(office), COVEY_TLS_DIR: '/nowhere' };
    expect(await asked(['--cluster', 'lab'], env)).toBe('lab');
    expect(await asked(['--cluster', 'lab', '--peer', addressOf(office)], env)).toBe('office');
  });

  test('a peer that is away is passed over by itself', async () => {
    const away = await start({});
    await away.stop(0);
    const served = await start({ Apps: async () => ({ apps: [{ name: 'shop' }] }) });
    const peers = [addressOf(away), addressOf(served)];
    await saveCluster({ name: 'office', peers, keys: await alices() });
    expect(await guest(['apps'])).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('shop') });
    // It may be off for long.
    expect(await readFile(`${home}/.covey/clusters/office/peers`, 'utf8')).toBe(
      `${peers.toReversed().join('\n')}\n`,
    );
  });

  test('are listed, with the one that is in use', async () => {
    expect((await guest(['cluster', 'list'])).stdout).toBe('No saved clusters.');
    const [office, club] = [addressOf(await known('office')), addressOf(await known('club'))];
    const { stdout } = await guest(['cluster', 'list']);
    expect(stdout.split('\n').map((line) => line.split(/ {2,}/))).toEqual([
      ['CLUSTER', 'IN USE', 'BY', 'PEERS'],
      ['club', 'certificate', club],
      ['office', 'yes', 'certificate', office],
    ]);
    expect(JSON.parse((await guest(['cluster', 'list', '--json'])).stdout)).toEqual({
      clusters: [
        { name: 'club', peers: [club], current: false, by: 'certificate' },
        { name: 'office', peers: [office], current: true, by: 'certificate' },
      ],
    });
    expect(JSON.parse((await guest(['cluster', 'use', 'club', '--json'])).stdout)).toEqual({
      cluster: 'club',
    });
  });

  test('the list has the one that would be asked, as every verb asks it', async () => {
    await known('office');
    await known('club');
    const inUse = async (args: string[], env: Record<string, string>) =>
      JSON.parse((await guest(['cluster', 'list', '--json', ...args], env)).stdout)
        .clusters.filter(({ current }: { current: boolean }) => current)
        .map(({ name }: { name: string }) => name);
    expect(await inUse([], { COVEY_CLUSTER: 'club' })).toEqual(['club']);
    expect(await inUse(['--cluster', 'club'], {})).toEqual(['club']);
    const { stdout } = await guest(['cluster', 'use', 'office'], { COVEY_CLUSTER: 'club' });
    expect(stdout).toBe(
      'The default cluster is now office. However, `COVEY_CLUSTER` is set to club and takes precedence.',
    );
  });

  test('a peer that somebody wrote down without its port is the same one', async () => {
    const tlsDir = home;
    await preferPeer({ name: 'office', peers: ['node1', 'node2'], tlsDir }, 'node2:7700');
    expect(await readFile(`${home}/peers`, 'utf8')).toBe('node2:7700\nnode1\n');
  });

  test('one that is not known is no other one', async () => {
    const none = await guest(['cluster', 'use', 'office']);
    expect(none).toMatchObject({
      exitCode: 66,
      stderr: expect.stringContaining('Create a cluster with `covey cluster init`'),
    });
    await known('office');
    for (const args of [
      ['cluster', 'use', 'ofice'],
      ['apps', '--cluster', 'ofice'],
    ]) {
      const { exitCode, stderr } = await guest(args);
      expect({ exitCode, stderr }).toEqual({
        exitCode: 66,
        stderr: 'covey: There is no saved cluster named ofice.\nUse one of the saved clusters: office.',
      });
    }
  });

  test('without any a machine that is no node is told what to do', async () => {
    const { exitCode, stderr } = await guest(['apps']);
    expect(exitCode).toBe(66);
    expect(stderr).toMatch(/No cluster is selected, and .* contains no certificates\.\n.*covey cluster use/);
  });
});

describe('saveCluster', () => {
  test('takes the place of what was there, for its owner alone', async () => {
    await known('office');
    const served = await known('office');
    expect(await readdir(`${home}/.covey`)).toEqual(['cluster', 'clusters']);
    expect(await readFile(`${home}/.covey/clusters/office/peers`, 'utf8')).toBe(`${addressOf(served)}\n`);
    expect((await stat(`${home}/.covey/clusters/office/operator.key`)).mode & 0o777).toBe(0o600);
  });

  test.each([
    ['a name that is none', { name: '../office' }, `"../office" is not a valid cluster name.`],
    ['no peer', { peers: [] }, 'No node is specified for the cluster office.'],
    ['a peer that is none', { peers: ['http://a'] }, 'is not a valid peer address'],
    [
      'certificates that are none',
      { keys: { ca: '', cert: '', key: '' } },
      'does not contain a valid certificate',
    ],
  ])('refuses %s, and leaves what was there', async (_, wrong, message) => {
    const served = await known('office');
    const access = { name: 'office', peers: ['node1'], keys: await alices() };
    await expect(saveCluster({ ...access, ...wrong })).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringContaining(message),
    });
    expect(await readdir(`${home}/.covey`)).toEqual(['cluster', 'clusters']);
    expect(await readFile(`${home}/.covey/clusters/office/peers`, 'utf8')).toBe(`${addressOf(served)}\n`);
  });

  test('says where there is no place for it', async () => {
    const access = { name: 'office', peers: ['node1'], keys: await alices() };
    vi.stubEnv('HOME', undefined);
    await expect(saveCluster(access)).rejects.toThrow(
      'Cannot locate the directory for saved clusters: `HOME` is not set.',
    );
    vi.stubEnv('HOME', home);
    await mkdir(`${home}/.covey`, { recursive: true });
    await writeFile(`${home}/.covey/clusters`, '');
    expect((await guest(['cluster', 'list'])).stderr).toContain(`Cannot read ${home}/.covey/clusters`);
  });
});

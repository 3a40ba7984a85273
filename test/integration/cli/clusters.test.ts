import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { preferPeer, saveCluster } from '../../../src/cli/clusters.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import type { RpcServer } from '../../../src/rpc/server.ts';
import { certificates, covey, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

let home: string;
beforeEach(async () => {
  home = certificates.dir('home');
  await rm(home, { recursive: true, force: true });
  vi.stubEnv('HOME', home);
});

const addressOf = ({ port }: RpcServer) => `127.0.0.1:${port}`;

/** Returns alice's certificate, key and CA certificate as PEM. */
async function aliceKeys() {
  const read = (file: string) => readFile(`${certificates.dir('alice')}/${file}`, 'utf8');
  return { ca: await read('ca.pem'), cert: await read('operator.pem'), key: await read('operator.key') };
}

/** Starts and saves a cluster of one peer, whose only app is named after the cluster. */
async function startSavedCluster(name: string): Promise<RpcServer> {
  const served = await startFakePeer({ Apps: async () => ({ apps: [{ name: `app-of-${name}` }] }) });
  await saveCluster({ name, peers: [addressOf(served)], keys: await aliceKeys() });
  return served;
}

/** Runs the CLI with the saved clusters, and with no certificates from the environment. */
const runCli = (args: string[], env: Record<string, string> = {}) =>
  covey(args, { HOME: home, COVEY_TLS_DIR: '', ...env });

describe('saved clusters', () => {
  test('the first cluster is the default until covey cluster use selects another', async () => {
    await startSavedCluster('office');
    await startSavedCluster('club');
    expect((await runCli(['app', 'list'])).stdout).toContain('app-of-office');
    const chosen = await runCli(['cluster', 'use', 'club']);
    expect(chosen).toMatchObject({ exitCode: 0, stdout: 'The default cluster is now club.' });
    expect((await runCli(['app', 'list'])).stdout).toContain('app-of-club');
  });

  test('options take precedence over the environment, and the environment over the default cluster', async () => {
    const office = await startSavedCluster('office');
    await startSavedCluster('club');
    await startSavedCluster('lab');
    const clusterUsedBy = async (args: string[], env: Record<string, string>) =>
      /app-of-(\w+)/.exec((await runCli(['app', 'list', ...args], env)).stdout)?.[1];
    expect(await clusterUsedBy([], { COVEY_CLUSTER: 'club' })).toBe('club');
    expect(await clusterUsedBy([], { COVEY_CLUSTER: 'club', COVEY_PEERS: addressOf(office) })).toBe('office');
    const env = { COVEY_CLUSTER: 'club', COVEY_PEERS: addressOf(office), COVEY_TLS_DIR: '/nowhere' };
    expect(await clusterUsedBy(['--cluster', 'lab'], env)).toBe('lab');
    expect(await clusterUsedBy(['--cluster', 'lab', '--peer', addressOf(office)], env)).toBe('office');
  });

  test('a command that an error suggests runs against the cluster that `--cluster` selected', async () => {
    await startSavedCluster('office');
    const served = await startFakePeer({
      Apps: async () => ({ apps: [{ name: 'app-of-club' }] }),
      Nodes: () => Promise.reject(new CoveyError('refused', 'Not now.', { hint: 'Run `covey app list`.' })),
    });
    await saveCluster({ name: 'club', peers: [addressOf(served)], keys: await aliceKeys() });
    const { stderr } = await runCli(['--cluster', 'club', 'node', 'list']);
    const [, suggested = ''] = /`covey ([^`]+)`/.exec(stderr) ?? [];
    expect((await runCli(suggested.split(' '))).stdout).toContain('app-of-club');
  });

  test('a command that an error suggests has the peers and the certificates of the failed one', async () => {
    await startSavedCluster('office');
    const served = await startFakePeer({
      Apps: async () => ({ apps: [{ name: 'app-of-peer' }] }),
      Nodes: () => Promise.reject(new CoveyError('refused', 'Not now.', { hint: 'Run `covey app list`.' })),
    });
    const flags = ['--peer', addressOf(served), '--tls-dir', certificates.dir('alice')];
    const { stderr } = await runCli(['node', 'list', ...flags]);
    const [, suggested = ''] = /`covey ([^`]+)`/.exec(stderr) ?? [];
    expect((await runCli(suggested.split(' '))).stdout).toContain('app-of-peer');
  });

  test('an unreachable peer is skipped, and the one that responds is tried first next time', async () => {
    const stopped = await startFakePeer({});
    await stopped.stop(0);
    const served = await startFakePeer({ Apps: async () => ({ apps: [{ name: 'shop' }] }) });
    const peers = [addressOf(stopped), addressOf(served)];
    await saveCluster({ name: 'office', peers, keys: await aliceKeys() });
    expect(await runCli(['app', 'list'])).toMatchObject({
      exitCode: 0,
      stdout: expect.stringContaining('shop'),
    });
    // The unreachable peer moves to the end, because it may stay down for long.
    expect(await readFile(`${home}/.covey/clusters/office/peers`, 'utf8')).toBe(
      `${peers.toReversed().join('\n')}\n`,
    );
  });

  test('covey cluster list prints all clusters and marks the default', async () => {
    expect((await runCli(['cluster', 'list'])).stdout).toBe('No saved clusters.');
    const [office, club] = [
      addressOf(await startSavedCluster('office')),
      addressOf(await startSavedCluster('club')),
    ];
    const { stdout } = await runCli(['cluster', 'list']);
    expect(stdout.split('\n').map((line) => line.split(/ {2,}/))).toEqual([
      ['CLUSTER', 'IN USE', 'BY', 'PEERS'],
      ['club', 'certificate', club],
      ['office', 'yes', 'certificate', office],
    ]);
    expect(JSON.parse((await runCli(['cluster', 'list', '--json'])).stdout)).toEqual({
      clusters: [
        { name: 'club', peers: [club], current: false, by: 'certificate' },
        { name: 'office', peers: [office], current: true, by: 'certificate' },
      ],
    });
    expect(JSON.parse((await runCli(['cluster', 'use', 'club', '--json'])).stdout)).toEqual({
      cluster: 'club',
    });
  });

  test('covey cluster list marks the cluster that --cluster or COVEY_CLUSTER selects', async () => {
    await startSavedCluster('office');
    await startSavedCluster('club');
    const inUse = async (args: string[], env: Record<string, string>) =>
      JSON.parse((await runCli(['cluster', 'list', '--json', ...args], env)).stdout)
        .clusters.filter(({ current }: { current: boolean }) => current)
        .map(({ name }: { name: string }) => name);
    expect(await inUse([], { COVEY_CLUSTER: 'club' })).toEqual(['club']);
    expect(await inUse(['--cluster', 'club'], {})).toEqual(['club']);
    const { stdout } = await runCli(['cluster', 'use', 'office'], { COVEY_CLUSTER: 'club' });
    expect(stdout).toBe(
      'The default cluster is now office. However, `COVEY_CLUSTER` is set to club and takes precedence.',
    );
  });

  test('a saved peer without a port matches the same peer with the default port', async () => {
    const tlsDir = home;
    await preferPeer({ name: 'office', peers: ['node1', 'node2'], tlsDir }, 'node2:7700');
    expect(await readFile(`${home}/peers`, 'utf8')).toBe('node2:7700\nnode1\n');
  });

  test('an unknown cluster name is an error, not a fallback to another cluster', async () => {
    const none = await runCli(['cluster', 'use', 'office']);
    expect(none).toMatchObject({
      exitCode: 66,
      stderr: expect.stringContaining('Create a cluster with `covey cluster init root@NODE`'),
    });
    await startSavedCluster('office');
    for (const args of [
      ['cluster', 'use', 'ofice'],
      ['app', 'list', '--cluster', 'ofice'],
    ]) {
      const { exitCode, stderr } = await runCli(args);
      expect({ exitCode, stderr }).toEqual({
        exitCode: 66,
        stderr: 'covey: There is no saved cluster named ofice.\nUse one of the saved clusters: office.',
      });
    }
  });

  test('without a saved cluster or certificates, the error explains how to select a cluster', async () => {
    const { exitCode, stderr } = await runCli(['app', 'list']);
    expect(exitCode).toBe(66);
    expect(stderr).toMatch(/No cluster is selected, and .* contains no certificates\.\n.*covey cluster use/);
  });
});

describe('saveCluster', () => {
  test('replaces a saved cluster of the same name, and makes the key readable only by its owner', async () => {
    await startSavedCluster('office');
    const served = await startSavedCluster('office');
    expect(await readdir(`${home}/.covey`)).toEqual(['cluster', 'clusters']);
    expect(await readFile(`${home}/.covey/clusters/office/peers`, 'utf8')).toBe(`${addressOf(served)}\n`);
    expect((await stat(`${home}/.covey/clusters/office/operator.key`)).mode & 0o777).toBe(0o600);
  });

  test.each([
    ['an invalid name', { name: '../office' }, `"../office" is not a valid cluster name.`],
    ['an empty peer list', { peers: [] }, 'No node is specified for the cluster office.'],
    ['an invalid peer address', { peers: ['http://a'] }, 'is not a valid peer address'],
    ['invalid certificates', { keys: { ca: '', cert: '', key: '' } }, 'does not contain a valid certificate'],
  ])('rejects %s and keeps the saved cluster', async (_, invalid, message) => {
    const served = await startSavedCluster('office');
    const access = { name: 'office', peers: ['node1'], keys: await aliceKeys() };
    await expect(saveCluster({ ...access, ...invalid })).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringContaining(message),
    });
    expect(await readdir(`${home}/.covey`)).toEqual(['cluster', 'clusters']);
    expect(await readFile(`${home}/.covey/clusters/office/peers`, 'utf8')).toBe(`${addressOf(served)}\n`);
  });

  test('reports a missing HOME and an unreadable clusters directory', async () => {
    const access = { name: 'office', peers: ['node1'], keys: await aliceKeys() };
    vi.stubEnv('HOME', undefined);
    await expect(saveCluster(access)).rejects.toThrow(
      'Cannot locate the directory for saved clusters: `HOME` is not set.',
    );
    vi.stubEnv('HOME', home);
    await mkdir(`${home}/.covey`, { recursive: true });
    await writeFile(`${home}/.covey/clusters`, '');
    expect((await runCli(['cluster', 'list'])).stderr).toContain(`Cannot read ${home}/.covey/clusters`);
  });
});

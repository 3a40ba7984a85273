import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { makeBtrfs } from '../../support/btrfs.ts';
import { freePort } from '../../support/free-port.ts';
import { covey, useCertificates } from './run-cli.ts';

useCertificates();

let state: string;
beforeEach(async () => {
  state = await mkdtemp(join(tmpdir(), 'covey-start-'));
});
afterEach(() => rm(state, { recursive: true }));

/** Runs a peer that cannot start, and whose sockets and ports all belong to this test. */
async function failToStart(overrides: object): Promise<number | undefined> {
  const file = join(state, 'covey.yml');
  const settings = {
    node: 'node1',
    insecure: true,
    store: join(state, 'store'),
    run: state,
    deploy: state,
    docker: { socket: join(state, 'docker.sock') },
    driver: { pluginDir: state },
    consul: { port: await freePort(), tokenFile: join(state, 'token') },
    listen: { host: '127.0.0.1', port: await freePort() },
    metrics: { enabled: false },
    ...overrides,
  };
  await writeFile(file, JSON.stringify(settings));
  const env = { COVEY_CONFIG: file, COVEY_STATE: state };
  return (
    await execa(process.execPath, ['src/peer/main.ts'], {
      env,
      reject: false,
      timeout: 30_000,
      killSignal: 'SIGKILL',
    })
  ).exitCode;
}

const doctor = async (host = '127.0.0.1') =>
  covey(['node', 'doctor', '--peer', `${host}:${await freePort()}`], { COVEY_STATE: state });

it('doctor reports that the peer cannot start because the store is not mounted', async () => {
  const { exitCode: unreachable, stderr: before } = await doctor();
  expect(before).toContain('docker logs --tail 20 covey-peer');
  expect(await failToStart({})).toBe(1);
  const { exitCode, stderr } = await doctor();
  expect(stderr).toMatch(
    /The peer on this node failed to start at 20\S+: The volume store \S+ does not exist/,
  );
  expect(stderr).toContain(`\`mount ${state}/store\``);
  expect(exitCode).toBe(unreachable);
  // The file does not apply to another node's peer.
  expect((await doctor('127.0.0.2')).stderr).not.toContain('failed to start');
}, 60_000);

it('doctor reports that the peer cannot start because its settings are invalid', async () => {
  expect(await failToStart({ certificates: 'neither' })).toBe(78);
  expect(await readdir(state)).toContain('start-failure.json');
  expect((await doctor()).stderr).toMatch(/failed to start.*configuration is invalid.*certificates/s);
}, 60_000);

it('a peer that fails late in its start exits, so that it stops renewing its lease and Docker restarts it', async () => {
  const store = await makeBtrfs();
  onTestFinished(store.dispose);
  const pluginDir = join(state, 'not-a-directory');
  await writeFile(pluginDir, '');
  const exitCode = await failToStart({ store: store.path, driver: { pluginDir }, caddyStorage: state });
  expect(await readFile(join(state, 'start-failure.json'), 'utf8')).toContain(pluginDir);
  expect(exitCode).toBe(1);
}, 60_000);

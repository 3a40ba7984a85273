import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, open, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run, until } from '../../lab/run.ts';
import { initCa, issueCertificate } from '../../src/rpc/ca.ts';
import { freePort } from '../../test/support/free-port.ts';
import { ALLOCATOR_ENV, installAllocator, PEER_NODE_OPTIONS } from '../peer-options.ts';
import type { Cleanup } from './cleanup.ts';
import type { NodeProxies } from './containers.ts';
import { SELF } from './records.ts';

const ROOT = join(import.meta.dirname, '../..');

/**
 * Runs the bundled peer as the Dockerfile does. The options of this process, such as `--cpu-prof`,
 * are passed on.
 */
const OPTIONS = [...PEER_NODE_OPTIONS, ...process.execArgv, join(ROOT, 'dist/peer.js')];

/**
 * The exit status of a peer without settings. By then it has loaded and compiled all of its
 * modules.
 */
const EX_CONFIG = 78;

const STOP_TIMEOUT_MS = 30_000;

/** The real peer daemon, running in its own process. */
export interface BenchPeer {
  pid: number;
  /**
   * Returns the exit status and the last log lines if the peer has exited, and undefined otherwise.
   */
  failure(): Promise<string | undefined>;
}

/**
 * Starts a peer with its own settings file, certificates and BTRFS store. The Node.js options and
 * the environment match the Dockerfile.
 */
export async function startPeerProcess(
  { directory, names }: NodeProxies,
  consul: { host: string; port: number },
  cleanup: Cleanup,
): Promise<BenchPeer> {
  const at = (name: string) => join(directory, name);
  await installAllocator();
  await makeStore(directory, cleanup);
  await initCa({ dir: at('ca') });
  await issueCertificate({ name: SELF, role: 'peer', dir: at('ca'), out: at('tls') });
  for (const name of ['plugins', 'deploy']) await mkdir(at(name));
  const settings = {
    node: SELF,
    listen: { host: '127.0.0.1', port: await freePort() },
    tls: { ca: at('tls/ca.pem'), cert: at('tls/node.pem'), key: at('tls/node.key') },
    consul,
    driver: { pluginDir: at('plugins') },
    store: at('store'),
    deploy: at('deploy'),
    state: directory,
    run: at('run'),
    certificates: 'internal',
    haproxyContainer: names.haproxy,
    caddyContainer: names.caddy,
  };
  // JSON is valid YAML.
  await writeFile(at('covey.yml'), JSON.stringify(settings));
  const { PATH = '', HOME = '' } = process.env;
  const imageEnv = { NODE_ENV: 'production', ...ALLOCATOR_ENV, NODE_COMPILE_CACHE: at('compiled') };
  const env = { PATH, HOME, ...imageEnv, COVEY_CONFIG: at('covey.yml') };
  await compile({ ...env, COVEY_CONFIG: at('nowhere') });
  const log = await open(at('peer.log'), 'w');
  const child = spawn(process.execPath, OPTIONS, { stdio: ['ignore', log.fd, log.fd], env });
  await once(child, 'spawn');
  await log.close();
  cleanup.add(() => stop(child));
  const failure = async () => {
    if (child.exitCode === null && child.signalCode === null) return undefined;
    const lastLines = (await readFile(at('peer.log'), 'utf8')).trim().split('\n').slice(-10);
    return `The peer ended with ${child.exitCode ?? child.signalCode}:\n${lastLines.join('\n')}`;
  };
  const listens = async () => {
    const exitMessage = await failure();
    if (exitMessage !== undefined) throw new Error(exitMessage);
    return (await readFile(at('peer.log'), 'utf8')).includes('"The peer is listening"') || undefined;
  };
  await until(listens, { timeout: 30_000, describe: () => 'the peer does not listen after 30 s' });
  return { pid: child.pid ?? 0, failure };
}

async function compile(env: Record<string, string>): Promise<void> {
  await run([join(ROOT, 'node_modules/.bin/rolldown'), '--config', 'rolldown.config.ts'], { cwd: ROOT });
  const [code] = await once(spawn(process.execPath, OPTIONS, { stdio: 'ignore', env }), 'exit');
  if (code !== EX_CONFIG)
    throw new Error(`The peer without settings exited with status ${code}, not ${EX_CONFIG}.`);
}

/** Creates a BTRFS file system in a file and mounts it. */
async function makeStore(directory: string, cleanup: Cleanup): Promise<void> {
  const image = join(directory, 'store.img');
  const store = join(directory, 'store');
  await mkdir(store);
  await run(['truncate', '-s', '256M', image]);
  await run(['mkfs.btrfs', '-q', image]);
  await run(['mount', '-o', 'loop', image, store]);
  cleanup.add(() => run(['umount', store]));
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exited = once(child, 'exit');
  child.kill('SIGTERM');
  const killTimer = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS);
  await exited;
  clearTimeout(killTimer);
}

import { randomUUID } from 'node:crypto';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { loadCliEnvironment } from '../config/cli-environment.ts';
import { CoveyError } from '../lib/errors.ts';
import { hasCode, readIfExists, writeNewFile } from '../lib/files.ts';
import { formatPeerTarget, parsePeerTarget } from '../rpc/dial.ts';
import { loadTls, type TlsKeys } from '../rpc/tls.ts';

/** The addresses and credentials with which a machine outside a cluster connects to it. */
export interface ClusterAccess {
  name: string;
  /** The cluster's peers as `host:port`, in the order in which they are tried. */
  peers: readonly string[];
  /** The CA certificate, and either an operator certificate with its key or a token. */
  keys: TlsKeys;
}

export interface SavedCluster {
  readonly name: string;
  readonly peers: readonly string[];
  readonly tlsDir: string;
  /** The authentication method. */
  readonly by: 'certificate' | 'token';
}

const CLUSTER_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;

/**
 * Saves a cluster in `~/.covey/clusters/NAME`, replacing any earlier one of that name. It becomes
 * the default cluster if there is none.
 * @throws CoveyError `invalid` if the name, peers or certificates are invalid; nothing is changed
 */
export async function saveCluster({ name, peers, keys }: ClusterAccess): Promise<void> {
  const directory = localClusterDir('clusters', name);
  const [first, ...others] = peers.map((peer) => formatPeerTarget(parsePeerTarget(peer)));
  if (first === undefined) {
    throw new CoveyError('invalid', `No node is specified for the cluster ${name}.`, {
      hint: 'Specify at least one node.',
    });
  }
  // Write to a temporary directory, so that other commands never see an incomplete cluster.
  const tempDir = join(coveyHomeDir(), `.${name}.${randomUUID()}`);
  const path = (file: string) => join(tempDir, file);
  const paths = { ca: path('ca.pem'), cert: path('operator.pem'), key: path('operator.key') };
  const write = (file: string, text: string) => writeNewFile(file, text, { mode: 0o600, overwrite: false });
  try {
    await write(paths.ca, keys.ca);
    if (keys.token === undefined) {
      await write(paths.cert, keys.cert);
      await write(paths.key, keys.key);
      await loadTls(paths, { expect: { role: 'operator' } });
    } else {
      await write(path('token'), `${keys.token}\n`);
    }
    await writePeers(tempDir, [first, ...others], false);
    await mkdir(join(directory, '..'), { recursive: true });
    await rm(directory, { recursive: true, force: true });
    await rename(tempDir, directory);
  } finally {
    await rm(tempDir, { recursive: true, force: true });
  }
  if ((await defaultCluster()) === undefined) await setDefaultCluster(name);
}

/**
 * Checks that a token may be saved under this cluster name.
 * @throws CoveyError `conflict` if a certificate is saved under it, and `invalid` for a bad name
 */
export async function assertCanSaveToken(name: string): Promise<void> {
  localClusterDir('clusters', name);
  const existing = (await listSavedClusters()).find((each) => each.name === name);
  if (existing?.by !== 'certificate') return;
  throw new CoveyError('conflict', `A cluster named ${name} is already saved with a certificate.`, {
    hint: 'Save this login under another name with `--name`.',
  });
}

/**
 * Deletes a cluster that was saved with a token.
 * @throws CoveyError `not-found`, and `refused` for a certificate, whose key may be the only copy
 */
export async function forgetCluster(name: string): Promise<void> {
  const { by, tlsDir } = await findSavedCluster(name);
  if (by === 'token') return await rm(tlsDir, { recursive: true });
  throw new CoveyError(
    'refused',
    `Cannot log out of the cluster ${name}: it is saved with a certificate, not a token.`,
    {
      hint: `To forget the cluster, delete ${tlsDir}. This also deletes the private key, which may be the only copy.`,
    },
  );
}

/**
 * Makes this the default cluster.
 * @throws CoveyError `not-found`
 */
export async function setDefaultCluster(name: string): Promise<void> {
  await findSavedCluster(name);
  await writeNewFile(defaultClusterFile(coveyHomeDir()), `${name}\n`, { mode: 0o600, overwrite: true });
}

/** Moves a peer to the front of the saved list, because those before it may stay down for long. */
export async function preferPeer({ peers, tlsDir }: Omit<SavedCluster, 'by'>, peer: string): Promise<void> {
  // Compare normalized addresses: a user may have edited the file and omitted the port.
  const order = [peer, ...peers.filter((each) => formatPeerTarget(parsePeerTarget(each)) !== peer)];
  await writePeers(tlsDir, order, true);
}

const writePeers = (directory: string, peers: readonly string[], overwrite: boolean): Promise<void> =>
  writeNewFile(join(directory, 'peers'), `${peers.join('\n')}\n`, { mode: 0o600, overwrite });

/** Returns the cluster name from `--cluster`, else from the environment, else the default. */
export async function selectedClusterName(option?: string): Promise<string | undefined> {
  return option || loadCliEnvironment().cluster || (await defaultCluster())?.name;
}

async function defaultCluster(): Promise<SavedCluster | undefined> {
  const { configDir: dir } = loadCliEnvironment();
  const name = dir === '' ? undefined : (await readIfExists(defaultClusterFile(dir)))?.trim();
  return name === undefined ? undefined : (await listSavedClusters()).find((each) => each.name === name);
}

/** @throws CoveyError `not-found`, with a hint that lists the saved clusters */
export async function findSavedCluster(name: string): Promise<SavedCluster> {
  const all = await listSavedClusters();
  const found = all.find((each) => each.name === name);
  if (found) return found;
  const names = all.map((each) => each.name).join(', ');
  throw new CoveyError('not-found', `There is no saved cluster named ${name}.`, {
    hint:
      names === ''
        ? 'Create a cluster with `covey cluster init root@NODE`, or log in to one with `covey login NODE`.'
        : `Use one of the saved clusters: ${names}.`,
  });
}

export async function listSavedClusters(): Promise<SavedCluster[]> {
  const { configDir: dir } = loadCliEnvironment();
  if (dir === '') return [];
  const names = await readdir(join(dir, 'clusters')).catch((thrown: unknown) => {
    if (hasCode(thrown, 'ENOENT')) return [];
    throw new CoveyError('failed', `Cannot read ${dir}/clusters: ${String(thrown)}`, { cause: thrown });
  });
  const all = await Promise.all(
    names.toSorted().map(async (name) => {
      const tlsDir = join(dir, 'clusters', name);
      const peers = await readIfExists(join(tlsDir, 'peers'));
      if (peers === undefined) return [];
      const by = (await readIfExists(join(tlsDir, 'token'))) === undefined ? 'certificate' : 'token';
      return [{ name, peers: peers.split(/\s+/).filter(Boolean), tlsDir, by } as const];
    }),
  );
  return all.flat();
}

/**
 * Returns a cluster's directory under `~/.covey`. Errors: `invalid` without a home or for a bad
 * name.
 */
export function localClusterDir(
  kind: 'clusters' | 'authorities' | 'machines' | 'uninstalled',
  name: string,
): string {
  if (CLUSTER_NAME.test(name)) return join(coveyHomeDir(), kind, name);
  throw new CoveyError('invalid', `${JSON.stringify(name)} is not a valid cluster name.`, {
    hint: 'Use at most 63 letters, digits, ".", "_" and "-", and start with a letter or digit.',
  });
}

const defaultClusterFile = (dir: string): string => join(dir, 'cluster');

function coveyHomeDir(): string {
  const dir = loadCliEnvironment().configDir;
  if (dir !== '') return dir;
  throw new CoveyError('invalid', 'Cannot locate the directory for saved clusters: `HOME` is not set.', {
    hint: 'Set `HOME`, or pass `--peer` and `--tls-dir` with each command.',
  });
}

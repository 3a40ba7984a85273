import { randomUUID } from 'node:crypto';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { loadCaller } from '../config/caller.ts';
import { CoveyError } from '../lib/errors.ts';
import { hasCode, readIfThere, writeNew } from '../lib/files.ts';
import { formatTarget, parseTarget } from '../rpc/dial.ts';
import { type Keys, loadTls } from '../rpc/tls.ts';

/** What a machine that is no node has to know of a cluster to reach it. */
export interface ClusterAccess {
  name: string;
  /** Its nodes, `host:port`: they are tried in turn. */
  peers: readonly string[];
  /** The authority's certificate, and an operator's with its key, or a token. */
  keys: Keys;
}

export interface KnownCluster {
  readonly name: string;
  readonly peers: readonly string[];
  readonly tlsDir: string;
  /** What one gets in by. */
  readonly by: 'certificate' | 'token';
}

const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;

/**
 * Keeps the access to a cluster in `~/.covey/clusters/NAME`, in the place of what was there. The
 * first one is the one that is asked from then on.
 * @throws CoveyError `invalid` for what gives no access, and then nothing is changed
 */
export async function saveCluster({ name, peers, keys }: ClusterAccess): Promise<void> {
  const folder = folderOf('clusters', name);
  const [first, ...others] = peers.map((peer) => formatTarget(parseTarget(peer)));
  if (first === undefined) {
    throw new CoveyError('invalid', `No node is specified for the cluster ${name}.`, {
      hint: 'Specify at least one node.',
    });
  }
  // Nobody finds it before it is whole.
  const fresh = join(ownDir(), `.${name}.${randomUUID()}`);
  const path = (file: string) => join(fresh, file);
  const paths = { ca: path('ca.pem'), cert: path('operator.pem'), key: path('operator.key') };
  const write = (file: string, text: string) => writeNew(file, text, { mode: 0o600, overwrite: false });
  try {
    await write(paths.ca, keys.ca);
    if (keys.token === undefined) {
      await write(paths.cert, keys.cert);
      await write(paths.key, keys.key);
      await loadTls(paths, { expect: { role: 'operator' } });
    } else {
      await write(path('token'), `${keys.token}\n`);
    }
    await writePeers(fresh, [first, ...others], false);
    await mkdir(join(folder, '..'), { recursive: true });
    await rm(folder, { recursive: true, force: true });
    await rename(fresh, folder);
  } finally {
    await rm(fresh, { recursive: true, force: true });
  }
  if ((await currentCluster()) === undefined) await useCluster(name);
}

/**
 * Whether a token may be kept under this name.
 * @throws CoveyError `conflict` where there is a certificate, and `invalid` for a bad name
 */
export async function assertFree(name: string): Promise<void> {
  folderOf('clusters', name);
  const present = (await listClusters()).find((each) => each.name === name);
  if (present?.by !== 'certificate') return;
  throw new CoveyError('conflict', `A cluster named ${name} is already saved with a certificate.`, {
    hint: 'Save this login under another name with `--name`.',
  });
}

/**
 * Forgets a cluster that a token leads to.
 * @throws CoveyError `not-found`, and `refused` for a certificate, whose key may be the only copy
 */
export async function forgetCluster(name: string): Promise<void> {
  const { by, tlsDir } = await findCluster(name);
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
 * From now on the command asks this cluster, where nothing else is said.
 * @throws CoveyError `not-found`
 */
export async function useCluster(name: string): Promise<void> {
  await findCluster(name);
  await writeNew(currentFile(ownDir()), `${name}\n`, { mode: 0o600, overwrite: true });
}

/** From now on this one of its peers is tried first: those before it may be off for long. */
export async function preferPeer({ peers, tlsDir }: Omit<KnownCluster, 'by'>, peer: string): Promise<void> {
  // Somebody may have written them by hand, without the port.
  const order = [peer, ...peers.filter((each) => formatTarget(parseTarget(each)) !== peer)];
  await writePeers(tlsDir, order, true);
}

const writePeers = (folder: string, peers: readonly string[], overwrite: boolean): Promise<void> =>
  writeNew(join(folder, 'peers'), `${peers.join('\n')}\n`, { mode: 0o600, overwrite });

/** The name of the cluster that is meant: by the option, the environment, or as it is in use. */
export async function chosenCluster(given?: string): Promise<string | undefined> {
  return given || loadCaller().cluster || (await currentCluster())?.name;
}

/** The cluster that is asked where nothing else is said. */
async function currentCluster(): Promise<KnownCluster | undefined> {
  const { ownDir: dir } = loadCaller();
  const name = dir === '' ? undefined : (await readIfThere(currentFile(dir)))?.trim();
  return name === undefined ? undefined : (await listClusters()).find((each) => each.name === name);
}

/** @throws CoveyError `not-found`, which names those that there are */
export async function findCluster(name: string): Promise<KnownCluster> {
  const all = await listClusters();
  const found = all.find((each) => each.name === name);
  if (found) return found;
  const names = all.map((each) => each.name).join(', ');
  throw new CoveyError('not-found', `There is no saved cluster named ${name}.`, {
    hint:
      names === ''
        ? 'Create a cluster with `covey cluster init`, or log in to one with `covey login`.'
        : `Use one of the saved clusters: ${names}.`,
  });
}

export async function listClusters(): Promise<KnownCluster[]> {
  const { ownDir: dir } = loadCaller();
  if (dir === '') return [];
  const names = await readdir(join(dir, 'clusters')).catch((thrown: unknown) => {
    if (hasCode(thrown, 'ENOENT')) return [];
    throw new CoveyError('failed', `Cannot read ${dir}/clusters: ${String(thrown)}`, { cause: thrown });
  });
  const all = await Promise.all(
    names.toSorted().map(async (name) => {
      const tlsDir = join(dir, 'clusters', name);
      const peers = await readIfThere(join(tlsDir, 'peers'));
      if (peers === undefined) return [];
      const by = (await readIfThere(join(tlsDir, 'token'))) === undefined ? 'certificate' : 'token';
      return [{ name, peers: peers.split(/\s+/).filter(Boolean), tlsDir, by } as const];
    }),
  );
  return all.flat();
}

/** Where something of a cluster is kept. Errors: `invalid` without a home, or for a bad name. */
export function folderOf(kind: 'clusters' | 'authorities', name: string): string {
  if (NAME.test(name)) return join(ownDir(), kind, name);
  throw new CoveyError('invalid', `${JSON.stringify(name)} is not a valid cluster name.`, {
    hint: 'Use at most 63 letters, digits, ".", "_" and "-", and start with a letter or digit.',
  });
}

const currentFile = (dir: string): string => join(dir, 'cluster');

function ownDir(): string {
  const dir = loadCaller().ownDir;
  if (dir !== '') return dir;
  throw new CoveyError('invalid', 'Cannot locate the directory for saved clusters: `HOME` is not set.', {
    hint: 'Set `HOME`, or pass `--peer` and `--tls-dir` with each command.',
  });
}

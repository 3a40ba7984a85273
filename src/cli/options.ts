import { join } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { cliVariables, loadCliEnvironment } from '../config/cli-environment.ts';
import { renewedCertificatePath } from '../config/default-paths.ts';
import { CoveyError } from '../lib/errors.ts';
import { readIfExists } from '../lib/files.ts';
import { formatPeerTarget, type PeerTarget, parsePeerTarget } from '../rpc/dial.ts';
import { loadTls, type TlsKeys } from '../rpc/tls.ts';
import { findSavedCluster, preferPeer, selectedClusterName } from './clusters.ts';
import type { ConnectionOptions } from './suggestions.ts';
import { loadKeysForToken } from './token-keys.ts';

interface GlobalOptions extends ConnectionOptions {
  json?: boolean;
  verbose?: boolean;
}

/** Help texts for the arguments and options that several commands share. */
export const APP_HELP = 'full or short name of the app, such as shop';
export const PLAN_HELP = 'print the plan without changing anything';
export const REQUEST_ID_HELP = 'make retries safe: requests with the same ID run only once';
export const WAIT_HELP = 'wait if another operation has locked the app, instead of failing';
export const SHARE_HELP = 'write to this volume or host path although another app does too (repeatable)';
export const YES_HELP = 'skip the confirmation prompt';

/** Returns `--replica` or `--no-replica`. Its value is stored as `slave`, as in the API. */
export function replicaOption(flags: '--replica <node>' | '--no-replica', description: string): Option {
  const option = new Option(flags, description);
  option.attributeName = () => 'slave';
  return option;
}

export function collectRepeatedOption(value: string, previous: string[] | undefined): string[] {
  return [...(previous ?? []), value];
}

export function parsePositiveIntegerOption(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected a positive integer.');
}

export const isJson = (command: Command): boolean => command.optsWithGlobals<GlobalOptions>().json ?? false;
export const isVerbose = (command: Command): boolean =>
  command.optsWithGlobals<GlobalOptions>().verbose ?? false;

/** The peers that a command connects to, and its credentials. */
export interface PeerAccess {
  peers: PeerTarget[];
  /** Returns the fallbacks for `peers`: on a node, the other nodes, unless peers were specified. */
  others: () => Promise<PeerTarget[]>;
  /** Undefined with --insecure. */
  tls: TlsKeys | undefined;
  /** Called with the peer that responded, if the ones before it did not. */
  prefer: (target: PeerTarget) => Promise<void>;
}

/**
 * Resolves peers and credentials from the options, then the environment, then the default cluster.
 * Without any of those, it selects this node's peer.
 * @throws CoveyError `not-found` or `invalid` if the cluster or the certificates cannot be loaded
 */
export async function loadPeerAccess(command: Command): Promise<PeerAccess> {
  const options = command.optsWithGlobals<GlobalOptions>();
  const caller = loadCliEnvironment();
  const name = await selectedClusterName(options.cluster);
  const cluster = name === undefined ? undefined : await findSavedCluster(name);
  // `--cluster` takes precedence over all environment variables.
  const environment = options.cluster ? { peers: [], tlsDir: '', token: '' } : caller;
  const peers = options.peer ?? (environment.peers.length > 0 ? environment.peers : cluster?.peers);
  const tlsDir = options.tlsDir ?? (environment.tlsDir || cluster?.tlsDir);
  const targets = (peers ?? [cliVariables.COVEY_PEERS.fallback]).map(parsePeerTarget);
  const others = async () =>
    peers === undefined ? await (await import('./cached-peers.ts')).loadCachedPeers(caller.stateDir) : [];
  const loadTokenKeys = async () =>
    await tokenKeys(options, {
      token: options.tlsDir === undefined ? environment.token : '',
      savedDir: cluster?.by === 'token' && tlsDir === cluster.tlsDir ? tlsDir : undefined,
      peers: async () => [...targets, ...(await others())],
    });
  return {
    peers: targets,
    others,
    tls: options.insecure
      ? undefined
      : ((await loadTokenKeys()) ?? (await loadCertificateKeys(options, tlsDir, caller.stateDir))),
    prefer: async (target) => {
      if (cluster === undefined || peers !== cluster.peers) return;
      await preferPeer(cluster, formatPeerTarget(target)).catch(() => undefined); // only an optimization
    },
  };
}

/**
 * Returns the keys for the token from the environment, or else for the one that `covey login NODE`
 * stored in `savedDir`. Returns undefined if there is no token, or if `--cert` is set.
 */
async function tokenKeys(
  options: GlobalOptions,
  sources: { token: string; savedDir: string | undefined; peers: () => Promise<PeerTarget[]> },
): Promise<TlsKeys | undefined> {
  const savedDir = sources.token === '' ? sources.savedDir : undefined;
  const token = savedDir === undefined ? sources.token : await readIfExists(join(savedDir, 'token'));
  if (!token || options.cert !== undefined) return undefined;
  const file = options.ca ?? (savedDir && join(savedDir, 'ca.pem'));
  const ca = file === undefined ? undefined : await readIfExists(file);
  if (file !== undefined && ca === undefined)
    throw new CoveyError('not-found', `The CA certificate ${file} does not exist.`, {
      hint: 'Correct `--ca`, or run `covey login NODE` again.',
    });
  return await loadKeysForToken(token, { ca, peers: sources.peers });
}

async function loadCertificateKeys(
  options: GlobalOptions,
  tlsDir: string | undefined,
  stateDir: string,
): Promise<TlsKeys> {
  const dir = tlsDir ?? cliVariables.COVEY_TLS_DIR.fallback;
  const exists = async (file: string) => (await readIfExists(join(dir, file))) !== undefined;
  if (tlsDir === undefined && options.ca === undefined && !(await exists('ca.pem'))) {
    throw new CoveyError('not-found', `No cluster is selected, and ${dir} contains no certificates.`, {
      hint: 'Select a cluster with `covey cluster use NAME`, log in with `covey login NODE`, or pass `--peer` and `--tls-dir`.',
    });
  }
  const load = (base: string, extra: { renewed?: string } = {}) =>
    loadTls({
      ca: options.ca ?? join(dir, 'ca.pem'),
      cert: options.cert ?? join(dir, `${base}.pem`),
      key: options.key ?? join(dir, `${base}.key`),
      ...extra,
    });
  const loadNodeCertificate = () => load('node', { renewed: renewedCertificatePath(stateDir) });
  // On a node, the node's own certificate works too, even if the operator certificate has expired.
  if (!(await exists('operator.pem'))) return await loadNodeCertificate();
  return await load('operator').catch((thrown) =>
    loadNodeCertificate().catch(() => {
      throw thrown; // report the error of the preferred certificate
    }),
  );
}

/** Converts a pair of flags such as `--x` and `--no-x` to the API's "on", "off" or empty. */
export function switchOf(flag: boolean | undefined): string {
  if (flag === undefined) return '';
  return flag ? 'on' : 'off';
}

/** The only consent to admit further clients. `--yes` is not that consent. */
export const openOption = (): Option =>
  new Option(
    '--open <entrance>',
    'open this site, port or network on purpose, although it was closed or restricted (repeatable)',
  ).argParser(collectRepeatedOption);

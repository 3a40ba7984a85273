import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { z } from 'zod';
import { callerEnvironment, loadCaller } from '../config/caller.ts';
import { renewedIn } from '../config/schema.ts';
import { CoveyError } from '../lib/errors.ts';
import { readIfThere } from '../lib/files.ts';
import { defaultPort, formatTarget, parseTarget, type Target } from '../rpc/dial.ts';
import { type Keys, loadTls } from '../rpc/tls.ts';
import { keysByToken } from './by-token.ts';
import { chosenCluster, findCluster, preferPeer } from './clusters.ts';

interface Given {
  cluster?: string;
  peer?: string[];
  tlsDir?: string;
  ca?: string;
  cert?: string;
  key?: string;
  insecure?: boolean;
  json?: boolean;
  verbose?: boolean;
}

/** Help texts for the arguments and options that several commands share. */
export const APP = 'full or short name of the app, such as shop';
export const PLAN = 'print the plan without changing anything';
export const REQUEST_ID = 'make retries safe: requests with the same ID run only once';
export const WAIT = 'wait if another operation has locked the app, instead of failing';
export const YES = 'skip the confirmation prompt';

/** Keeps the released name of a renamed option working, without showing it in the help. */
export function addFormerOption(command: Command, formerFlag: string, flag: string): Command {
  const option = command.options.find(({ long }) => long === flag);
  if (option === undefined) throw new Error(`covey ${command.name()} has no option ${flag}`);
  const former = new Option(option.flags.replace(flag, formerFlag)).hideHelp();
  if (option.parseArg) former.argParser(option.parseArg);
  // Commander's own listener runs first. It parses the value and reports an invalid one.
  return command.addOption(former).on(`option:${former.name()}`, () => {
    command.setOptionValue(option.attributeName(), command.getOptionValue(former.attributeName()));
  });
}

export function collect(value: string, previous: string[] | undefined): string[] {
  return [...(previous ?? []), value];
}

export function count(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected a positive integer.');
}

export const isJson = (command: Command): boolean => command.optsWithGlobals<Given>().json ?? false;
export const isVerbose = (command: Command): boolean => command.optsWithGlobals<Given>().verbose ?? false;

/** Whom a command asks, and as whom. */
export interface Access {
  peers: Target[];
  /** Asked where none of them answers: on a node the others, unless somebody named peers. */
  others: () => Promise<Target[]>;
  /** Undefined with --insecure. */
  tls: Keys | undefined;
  /** Is told of a peer that answers where the ones before it did not. */
  prefer: (target: Target) => Promise<void>;
}

/**
 * By the options, then the environment, then the cluster that is in use; without them the peer of
 * this node.
 * @throws CoveyError `not-found` or `invalid` for a cluster or certificates that are not to be had
 */
export async function accessOf(command: Command): Promise<Access> {
  const given = command.optsWithGlobals<Given>();
  const caller = loadCaller();
  const name = await chosenCluster(given.cluster);
  const cluster = name === undefined ? undefined : await findCluster(name);
  // An option goes before whatever the environment says.
  const said = given.cluster ? { peers: [], tlsDir: '', token: '' } : caller;
  const peers = given.peer ?? (said.peers.length > 0 ? said.peers : cluster?.peers);
  const tlsDir = given.tlsDir ?? (said.tlsDir || cluster?.tlsDir);
  const targets = (peers ?? [callerEnvironment.COVEY_PEERS.fallback]).map(parseTarget);
  const others = async () => (peers === undefined ? await knownPeers(caller.stateDir) : []);
  const byToken = async () =>
    await tokenKeys(given, {
      token: given.tlsDir === undefined ? said.token : '',
      kept: cluster?.by === 'token' && tlsDir === cluster.tlsDir ? tlsDir : undefined,
      peers: async () => [...targets, ...(await others())],
    });
  return {
    peers: targets,
    others,
    tls: given.insecure ? undefined : ((await byToken()) ?? (await ownTls(given, tlsDir, caller.stateDir))),
    prefer: async (target) => {
      if (cluster === undefined || peers !== cluster.peers) return;
      await preferPeer(cluster, formatTarget(target)).catch(() => undefined); // it only saves time
    },
  };
}

/**
 * By the token that the environment has, or else the one that covey login has `kept` in a folder.
 * Undefined: there is none, or an option names a certificate.
 */
async function tokenKeys(
  given: Given,
  from: { token: string; kept: string | undefined; peers: () => Promise<Target[]> },
): Promise<Keys | undefined> {
  const kept = from.token === '' ? from.kept : undefined;
  const token = kept === undefined ? from.token : await readIfThere(join(kept, 'token'));
  if (!token || given.cert !== undefined) return undefined;
  const file = given.ca ?? (kept && join(kept, 'ca.pem'));
  const ca = file === undefined ? undefined : await readIfThere(file);
  if (file !== undefined && ca === undefined)
    throw new CoveyError('not-found', `The CA certificate ${file} does not exist.`, {
      hint: 'Correct `--ca`, or run `covey login` again.',
    });
  return await keysByToken(token, { ca, peers: from.peers });
}

async function ownTls(given: Given, tlsDir: string | undefined, stateDir: string): Promise<Keys> {
  const dir = tlsDir ?? callerEnvironment.COVEY_TLS_DIR.fallback;
  const isThere = async (file: string) => (await readIfThere(join(dir, file))) !== undefined;
  if (tlsDir === undefined && given.ca === undefined && !(await isThere('ca.pem'))) {
    throw new CoveyError('not-found', `No cluster is selected, and ${dir} contains no certificates.`, {
      hint: 'Select a cluster with `covey cluster use`, log in with `covey login`, or pass `--peer` and `--tls-dir`.',
    });
  }
  const load = (base: string, more: { renewed?: string } = {}) =>
    loadTls({
      ca: given.ca ?? join(dir, 'ca.pem'),
      cert: given.cert ?? join(dir, `${base}.pem`),
      key: given.key ?? join(dir, `${base}.key`),
      ...more,
    });
  const loadNodes = () => load('node', { renewed: renewedIn(stateDir) });
  // On a node its own certificate serves as well, also where that of the operator has ended.
  if (!(await isThere('operator.pem'))) return await loadNodes();
  return await load('operator').catch((thrown) =>
    loadNodes().catch(() => {
      throw thrown; // what is wrong with the one that was meant
    }),
  );
}

/** So many of a node's others are asked at most: each that is off costs some seconds. */
const MOST = 4;

/** What is needed of the file in which a node's peer keeps what it last knew of the cluster. */
const known = z.object({ members: z.array(z.object({ name: z.string(), address: z.string() })) });

/** The peers that this node's own one knew last; none on a machine that is no node. */
export async function knownPeers(stateDir: string): Promise<Target[]> {
  try {
    const { members } = known.parse(JSON.parse(await readFile(join(stateDir, 'routes.json'), 'utf8')));
    return members.slice(0, MOST).map(({ name, address }) => ({ name, host: address, port: defaultPort }));
  } catch {
    return []; // whoever asks says why the node's own peer did not answer, which is the cause
  }
}

import { lookup } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { parseSize } from '../../access/sizes.ts';
import { CoveyError } from '../../lib/errors.ts';
import { defaultPort } from '../../rpc/dial.ts';
import { chosenCluster, listClusters } from '../clusters.ts';
import { problems as hasProblems } from '../exit.ts';
import { type Authority, authorityDir, makeAuthority, openAuthority } from './authority.ts';
import { type Facts, parseFacts } from './facts.ts';
import { nodeFiles } from './files.ts';
import { membersOf, reachedBy } from './join.ts';
import { type Judgement, judge } from './judge.ts';
import { destinationOf, hostOf, machineAt } from './ssh.ts';
import { isUp, stepsOf } from './steps.ts';
import { reportTo } from './told.ts';

/** Options of `covey cluster init` and `add`. */
export interface NodeOptions {
  name?: string;
  address?: string;
  storeSize?: string;
  certificates?: 'acme' | 'internal';
  cluster?: string;
  dryRun?: boolean;
  json: boolean;
}

const seconds = () => Date.now() / 1000;

/** Begins a cluster, gives it a further node, or gives a node of it this covey. */
export type Verb = 'init' | 'add' | 'upgrade';

/**
 * Makes a machine a node, or a newer one. All that can be in the way is looked at before anything
 * changes. Called again it goes on where it was.
 */
export async function setUp(
  verb: Verb,
  target: string,
  options: NodeOptions,
  signal: AbortSignal,
): Promise<void> {
  const machine = machineAt(target);
  const report = reportTo(options.json);
  const storeSize = options.storeSize === undefined ? undefined : parseStoreSize(options.storeSize);
  const cluster = (await chosenCluster(options.cluster)) ?? 'default';
  const dir = authorityDir(cluster);
  const known = await openAuthority(dir);
  const peers = (await listClusters()).find(({ name }) => name === cluster)?.peers ?? [];
  const nodes = verb === 'init' ? [] : await nodesOf(verb, cluster, peers, known, signal);
  const files = await nodeFiles();

  const asked = seconds();
  const input = await readFile(new URL('../../../node/look.sh', import.meta.url));
  const alive = nodes.flatMap(({ isAlive, address }) => (isAlive ? [address] : []));
  const argv = ['sh', '-s', '--', ...alive];
  const facts = parseFacts(target, await machine.run(argv, { what: 'The inspection script', signal, input }));
  const judgement = judge(facts, {
    name: options.name,
    address: options.address,
    storeSize,
    nodes,
    authority: known?.digest,
    asked,
    answered: seconds(),
  });
  const node = { name: judgement.name, address: judgement.address };
  const addresses = verb === 'add' ? nodes.map(({ address }) => address) : peers.map(hostOf);
  const ways = await waysTo(node.address, await destinationOf(target, signal));
  // What is no address of it is told already.
  const isOwn = facts.addresses.includes(node.address);
  const found = isOwn ? await reachedBy(ways) : node.address;
  const reached = found ?? node.address;
  const others = addresses.filter((address) => address !== node.address && address !== reached);
  const problems = [
    ...judgement.problems,
    ...clashes(verb, facts, { ...judgement, reached }, { cluster, known, peers }),
    // An upgrade needs no answer to do its work.
    ...(found === undefined && verb !== 'upgrade' ? [unreachedProblem(ways)] : []),
  ];
  report.machine(facts, judgement);

  const begin = {
    name: 'authority',
    about: `create the cluster's CA and gossip key in ${dir}`,
    isDone: known !== undefined,
  };
  // Where the command reaches the new node by another address than the nodes do, so it does them.
  const isNear = verb === 'add' && reached === node.address;
  const present = isNear ? others.map((address) => `${address}:${defaultPort}`) : peers;
  const steps = stepsOf({
    cluster,
    machine,
    facts,
    node,
    reached,
    others,
    files,
    signal,
    peers: [...new Set([...present, `${reached}:${defaultPort}`])],
    upgrades: verb === 'upgrade',
    storeSize: options.storeSize,
  });
  if (options.dryRun) {
    if (problems.length > 0) process.exitCode = hasProblems;
    const planned = [begin, ...steps].map(({ name, about, isDone }) => ({ name, about, isDone }));
    return report.plan(planned, problems);
  }
  if (problems.length > 0) {
    const action = verb === 'upgrade' ? `upgrade ${target}` : `set up ${target} as a node`;
    throw new CoveyError('refused', `Cannot ${action}:\n  ${problems.join('\n  ')}`, {
      hint: 'Nothing was changed. Fix these problems, then run the command again.',
    });
  }
  if (known) report.there(begin);
  const authority =
    known ?? (await report.step(begin, () => makeAuthority(dir, node.address, options.certificates ?? '')));
  for (const step of steps) {
    if (step.isDone) report.there(step);
    else await report.step(step, (tell) => step.run(authority, tell));
  }
  report.end(cluster, node, (await chosenCluster()) === cluster);
}

/**
 * The addresses by which the command may reach a node: its own, and the one that SSH goes to, which
 * is another one behind a NAT, or with `--address`.
 */
export async function waysTo(address: string, destination: string): Promise<string[]> {
  const found = await lookup(destination, { family: 4 }).catch(() => undefined); // a name for a proxy of SSH alone
  return [...new Set([address, found?.address ?? address])];
}

export const unreachedProblem = (ways: readonly string[]): string =>
  `The CLI cannot reach the API port ${defaultPort} at ${ways.join(' or ')}. ` +
  'Open the port in the firewalls, connect through a VPN, or run the command from a machine in the same network that will not be a node.';

/** With less the doctor is never content. */
const SMALLEST = 2 * 1024 ** 3;

/** Bytes of `200G`, which `truncate` reads in the same way. Errors: `invalid`. */
export function parseStoreSize(text: string): number {
  const bytes = /^[1-9]\d{0,5}[MGT]$/.test(text) ? parseSize(text) : 0;
  if (bytes >= SMALLEST) return bytes;
  throw new CoveyError('invalid', `"${text}" is not a valid size for the volume store.`, {
    hint: 'Set `--store-size` to a whole number with M, G or T, such as 200G. The minimum is 2G.',
  });
}

/** What is in the way of a verb, besides what is of the machine alone. */
export function clashes(
  verb: Verb,
  facts: Pick<Facts, 'files' | 'authority' | 'containers'>,
  { address, isNode, reached = address }: Pick<Judgement, 'address' | 'isNode'> & { reached?: string },
  about: { cluster: string; known: Pick<Authority, 'first' | 'dir'> | undefined; peers: readonly string[] },
): string[] {
  const { cluster, known, peers } = about;
  const problems: string[] = [];
  const hasOthers = peers.some((peer) => ![address, reached].includes(hostOf(peer)));
  if (verb === 'init' && known === undefined && peers.length > 0)
    problems.push(
      `The cluster ${cluster} already exists and was created elsewhere. To create another cluster, pass \`--cluster NAME\`.`,
    );
  // A first node that lost its disk would begin again, beside the others. One that has to join them
  // anew needs the addresses that they use among themselves, for which `add` asks them.
  const isAlone = !isNode || (reached !== address && !isUp(facts));
  if (verb === 'init' && known && (known.first !== address || (hasOthers && isAlone)))
    problems.push(begunAlready(cluster, known));
  if (verb === 'upgrade' && !isNode)
    problems.push(`The machine is not a node of the cluster ${cluster}. Add it with \`covey cluster add\`.`);
  // The package would take its place.
  if (isNode && facts.files === 'other' && (verb === 'upgrade' || !isUp(facts)))
    problems.push(
      'The node was installed from a clone of covey. Upgrade it manually (docs/guides/nodes.md, "Upgrade").',
    );
  return problems;
}

async function nodesOf(
  verb: Verb,
  cluster: string,
  peers: readonly string[],
  known: Authority | undefined,
  signal: AbortSignal,
): ReturnType<typeof membersOf> {
  if (known !== undefined && peers.length > 0)
    // An upgrade asks nobody: it may be what brings the only peer back.
    return verb === 'upgrade' ? [] : membersOf(peers, await known.operator(), signal);
  throw new CoveyError(
    'not-found',
    `The cluster ${cluster} was not created from this machine, or its setup did not finish.`,
    {
      hint: 'Run `covey cluster init` to create the cluster or finish its setup. To add a node to a manually installed cluster, use `covey ca bundle` (docs/guides/nodes.md).',
    },
  );
}

const begunAlready = (cluster: string, { first, dir }: Pick<Authority, 'first' | 'dir'>) =>
  `The cluster ${cluster} already exists, with ${first} as its first node. Add the machine with \`covey cluster add\`, or create another cluster with \`--cluster NAME\`. ` +
  `If the node at ${first} was never used, move ${dir} to another path. Do not delete it: it contains the only copy of the CA key.`;

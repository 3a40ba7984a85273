// Inspects and checks the machines of `covey cluster init`, `add` and `upgrade MACHINE`. Changes nothing.

import { parseSize } from '../../lib/bytes.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { pollUntil } from '../../lib/retry.ts';
import { DEFAULT_PEER_PORT } from '../../rpc/dial.ts';
import type { ClusterCa } from './cluster-ca.ts';
import { inspectMachine, type MachineFacts } from './facts.ts';
import {
  type PreflightOptions,
  type PreflightResult,
  runPreflightChecks,
  WITNESS_STORE_BYTES,
} from './preflight.ts';
import { choosePublicAddress } from './public-address.ts';
import { resolveSshHost, type SshMachine, sshHostOf } from './ssh.ts';
import { isRunningNode } from './steps.ts';

/** `init` creates a cluster, `add` adds a node, and `upgrade` installs this version on a node. */
export type NodeSetupAction = 'init' | 'add' | 'upgrade';

/** An inspected machine, with the name and the address that it will have as a node. */
export interface Candidate extends PreflightResult {
  machine: SshMachine;
  facts: MachineFacts;
  zone: string | undefined;
  /** The address at which the CLI reaches the node. `testConnectivity` determines it. */
  cliAddress: string;
  /** The address that the CLI's `ssh` connects to. Behind a NAT, it is not one of the machine's own. */
  sshHostAddress: string | undefined;
  /** The address for clients, if the machine is new and its node address is private. */
  publicAddress: string | undefined;
  /** Findings that do not prevent the setup. */
  warnings: string[];
}

interface InspectionOptions extends Omit<PreflightOptions, 'inspectionStartedAt' | 'inspectionFinishedAt'> {
  /** If set, the inspection waits for apt, and reports that here. */
  onWait: ((message: string) => void) | undefined;
}

/** A new cloud server often installs updates in its first minutes. */
const APT_TIMEOUT_MS = 5 * MINUTE_MS;
const APT_POLL_MS = 2_000;

const nowSeconds = (): number => Date.now() / 1000;

export async function inspectCandidate(
  machine: SshMachine,
  options: InspectionOptions,
  signal: AbortSignal,
): Promise<Candidate> {
  let inspectionStartedAt = nowSeconds();
  let facts = await inspectMachine(machine, signal);
  if (facts.aptLock && options.onWait) {
    options.onWait(`Waiting for ${facts.aptLock}, which has locked apt on ${machine.target}.`);
    const isUnlocked = async (): Promise<boolean> => {
      inspectionStartedAt = nowSeconds();
      facts = await inspectMachine(machine, signal);
      return !facts.aptLock;
    };
    await pollUntil(isUnlocked, { intervalMs: APT_POLL_MS, timeoutMs: APT_TIMEOUT_MS }, signal);
  }
  const preflight = runPreflightChecks(facts, {
    ...options,
    inspectionStartedAt,
    inspectionFinishedAt: nowSeconds(),
  });
  const { address, isNode } = preflight;
  const sshHost = await resolveSshHost(machine.target, signal);
  return {
    ...preflight,
    machine,
    facts,
    zone: options.zone,
    cliAddress: address,
    sshHostAddress: sshHost.address,
    publicAddress: isNode ? undefined : choosePublicAddress(address, facts.addresses, sshHost),
    warnings: [],
  };
}

type Identity = Pick<Candidate, 'name' | 'address'> & { machine: Pick<SshMachine, 'target'> };

/** Returns the problems of a machine that has the name or address of an earlier one in the command. */
export function findDuplicates({ name, address }: Identity, earlier: readonly Identity[]): string[] {
  const sameAddress = earlier.find((other) => other.address === address);
  if (sameAddress)
    return [`${sameAddress.machine.target} also has the address ${address}. List each machine once.`];
  const sameName = earlier.find((other) => other.name === name);
  return sameName
    ? [
        `${sameName.machine.target} also has the name ${name}. Set a name for each machine with \`--name A,B,C\`.`,
      ]
    : [];
}

/** Splits an option into one value per machine. A single zone applies to all. Errors: `invalid`. */
export function valuesPerMachine(
  option: 'name' | 'address' | 'zone',
  text: string | undefined,
  count: number,
): string[] {
  if (text === undefined) return [];
  const values = count === 1 ? [text] : text.split(',');
  if (values.length === count) return values;
  if (option === 'zone' && values.length === 1) return Array.from({ length: count }, () => text);
  throw new CoveyError('invalid', `\`--${option}\` needs one value for each of the ${count} machines.`, {
    hint: 'Separate the values with commas, in the order of the machines.',
  });
}

export const unreachableApiProblem = (candidateAddresses: readonly string[]): string =>
  `The CLI cannot reach the API port ${DEFAULT_PEER_PORT} at ${candidateAddresses.join(' or ')}. ` +
  'Open the port in the firewalls, connect through a VPN, or run the command from a machine in the same network that will not be a node.';

/** `covey node doctor` always reports a smaller store as too full, except on a witness. */
const MIN_STORE_BYTES = 2 * 1024 ** 3;

/** Parses a size such as `200G` into bytes, as `truncate` does. Errors: `invalid`. */
export function parseStoreSize(text: string, isWitness = false): number {
  const bytes = /^[1-9]\d{0,5}[MGT]$/.test(text) ? parseSize(text) : 0;
  if (bytes >= (isWitness ? WITNESS_STORE_BYTES : MIN_STORE_BYTES)) return bytes;
  throw new CoveyError('invalid', `"${text}" is not a valid size for the volume store.`, {
    hint: 'Set `--store-size` to a whole number with M, G or T, such as 200G. The minimum is 2G, or 256M for a witness.',
  });
}

/** Returns the problems that arise from the action and the cluster, not from the machine alone. */
export function findClusterConflicts(
  action: NodeSetupAction,
  facts: Pick<MachineFacts, 'files' | 'caDigest' | 'containers'>,
  {
    address,
    isNode,
    cliAddress = address,
  }: Pick<PreflightResult, 'address' | 'isNode'> & { cliAddress?: string },
  context: {
    cluster: string;
    existingCa: Pick<ClusterCa, 'firstNodeAddress' | 'dir'> | undefined;
    peers: readonly string[];
  },
): string[] {
  const { cluster, existingCa, peers } = context;
  const problems: string[] = [];
  const hasOthers = peers.some((peer) => ![address, cliAddress].includes(sshHostOf(peer)));
  if (action === 'init' && existingCa === undefined && peers.length > 0)
    problems.push(
      `The cluster ${cluster} already exists and was created elsewhere. To create another cluster, pass \`--cluster NAME\`.`,
    );
  // A first node that lost its disk would create a second cluster next to the other nodes. To
  // rejoin them, it needs the addresses that they use among themselves, which only `add` fetches.
  const cannotRejoin = !isNode || (cliAddress !== address && !isRunningNode(facts));
  if (
    action === 'init' &&
    existingCa &&
    (existingCa.firstNodeAddress !== address || (hasOthers && cannotRejoin))
  )
    problems.push(clusterExistsProblem(cluster, existingCa));
  if (action === 'upgrade' && !isNode)
    problems.push(
      `The machine is not a node of the cluster ${cluster}. Add it with \`covey node add root@NODE\`.`,
    );
  // The package would overwrite the clone.
  if (isNode && facts.files === 'other' && (action === 'upgrade' || !isRunningNode(facts)))
    problems.push(
      'The node was installed from a clone of covey. Upgrade it manually (docs/guides/upgrades.md, "Upgrade a single node").',
    );
  return problems;
}

const clusterExistsProblem = (
  cluster: string,
  { firstNodeAddress, dir }: Pick<ClusterCa, 'firstNodeAddress' | 'dir'>,
) =>
  `The cluster ${cluster} already exists, with ${firstNodeAddress} as its first node. Add the machine with \`covey node add root@NODE\`, or create another cluster with \`--cluster NAME\`. ` +
  `If the node at ${firstNodeAddress} was never used, move ${dir} to another path. Do not delete it: it contains the only copy of the CA key.`;

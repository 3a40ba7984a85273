import { formatSize, GIB } from '../../lib/bytes.ts';
import { nodePorts } from '../../lib/node-ports.ts';
import type { MachineFacts } from './facts.ts';
import { NOT_ROOT_PROBLEM } from './ssh.ts';

/** The requested settings for a machine, and the state of the cluster. */
export interface PreflightOptions {
  /** The name and address from the command line. Undefined selects the machine's default. */
  name: string | undefined;
  address: string | undefined;
  /** In bytes. If undefined, the size depends on the free disk space. */
  storeSize: number | undefined;
  zone?: string | undefined;
  isWitness?: boolean | undefined;
  /** The current nodes of the cluster. */
  nodes: readonly { name: string; address: string }[];
  /**
   * The digest of the cluster's CA certificate, as inspect.sh computes it. Undefined if there is no CA
   * yet.
   */
  caDigest: string | undefined;
  /** The local time before and after the inspection of the machine, in Unix seconds. */
  inspectionStartedAt: number;
  inspectionFinishedAt: number;
}

/** The name and address that the machine will have, and the problems that prevent its setup. */
export interface PreflightResult {
  name: string;
  address: string;
  /** True if the machine was already set up for this cluster, completely or in part. */
  isNode: boolean;
  /** One message per problem, including its fix. */
  problems: string[];
}

/** The space for images and Docker's own data, in addition to the volume store. install.sh reserves the same. */
const DOCKER_SPACE_BYTES = 6 * GIB;
/** A witness has only covey's own images. */
const WITNESS_DOCKER_SPACE_BYTES = 3 * GIB;
/** The default of `install.sh --witness`, and the smallest store that it creates. */
export const WITNESS_STORE_BYTES = GIB / 4;
/** With this much free space, the volume store gets at least 2 GiB. */
const MIN_FREE_BYTES = 10 * GIB;
/** The same limit that `covey node doctor` applies to the clocks of nodes. */
const MAX_CLOCK_SKEW_SECONDS = 30;
const NODE_NAME = /^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/;

/** Checks whether a machine can become a node with the requested settings. */
export function runPreflightChecks(facts: MachineFacts, options: PreflightOptions): PreflightResult {
  const isNode = facts.caDigest !== '' && facts.caDigest === options.caDigest;
  const name = options.name ?? (isNode ? facts.node.name : facts.host);
  const address = options.address ?? (isNode ? facts.node.address : facts.sshAddress);
  const membership = membershipProblem(facts, { isNode, name, address });
  // On an existing node, covey itself uses the disk space and the ports.
  const isUnused = !isNode && membership === undefined;
  const problems = [
    systemProblem(facts),
    dockerProblem(facts),
    aptProblem(facts),
    membership,
    nameProblem(name, address, options),
    addressProblem(name, address, facts, options),
    zoneProblem(options),
    clockProblem(facts, options),
    ...(isUnused ? diskProblems(facts, options) : []),
    facts.hasBtrfs
      ? undefined
      : 'The kernel does not support BTRFS. Install one that does, such as linux-image-amd64.',
    ...(isUnused ? portProblems(facts) : []),
  ];
  return { name, address, isNode, problems: problems.filter((each) => each !== undefined) };
}

type Problem = string | undefined;

function systemProblem({ isRoot, systems, title }: MachineFacts): Problem {
  if (!systems.some((system) => system === 'debian' || system === 'ubuntu'))
    return `The machine runs ${title}, but this command supports only Debian and Ubuntu. Install the node manually (docs/getting-started/install.md, "Manual installation").`;
  return isRoot ? undefined : NOT_ROOT_PROBLEM;
}

function dockerProblem({ dockerVariant }: MachineFacts): Problem {
  if (dockerVariant === 'snap')
    return "Docker is installed as a snap, which cannot read covey's files. Install Docker with apt and move the containers to it first.";
  if (dockerVariant === 'userns-remap')
    return "Docker uses `userns-remap`, which forbids the host network that covey's services need. Use another machine.";
  return undefined;
}

function aptProblem({ aptLock }: MachineFacts): Problem {
  return aptLock === '' ? undefined : `apt is locked by ${aptLock}. Wait until that program has finished.`;
}

function membershipProblem(
  { caDigest, node, files }: MachineFacts,
  { isNode, name, address }: { isNode: boolean; name: string; address: string },
): Problem {
  if (isNode) {
    const isSame = node.name === name && node.address === address;
    return isSame
      ? undefined
      : `The machine is already node ${node.name} (${node.address}) of this cluster, and a node's name and address cannot change. Omit \`--name\` and \`--address\`.`;
  }
  const fix =
    'Remove it from its cluster first (docs/guides/remove-node.md), then move its /etc/covey to another path.';
  if (caDigest !== '') return `The machine belongs to another cluster as ${node.name || 'a node'}. ${fix}`;
  // An interrupted setup leaves the same name and address without a certificate, and can be
  // resumed.
  if (node.name !== '' && (node.name !== name || node.address !== address))
    return `The machine was set up manually as ${node.name} (${node.address}). ${fix}`;
  if (files === 'other')
    return '/opt/covey contains files that this command did not install. Continue manually with `node/install.sh` there, or move the directory to another path.';
  return undefined;
}

function nameProblem(name: string, address: string, { nodes }: PreflightOptions): Problem {
  if (!NODE_NAME.test(name))
    return `"${name}" is not a valid node name. Set \`--name\` to a name of letters, digits, ".", "_" and "-".`;
  const other = nodes.find((node) => node.name === name && node.address !== address);
  return (
    other && `The node at ${other.address} already has the name ${name}. Choose another with \`--name\`.`
  );
}

function zoneProblem({ zone }: PreflightOptions): Problem {
  if (zone === undefined || NODE_NAME.test(zone)) return undefined;
  return `${JSON.stringify(zone)} is not a valid zone. Set \`--zone\` to at most 63 letters, digits, ".", "_" and "-".`;
}

function addressProblem(
  name: string,
  address: string,
  { addresses }: MachineFacts,
  { nodes }: PreflightOptions,
): Problem {
  const addressList = `The machine's addresses: ${addresses.join(', ') || 'none'}.`;
  if (address === '' || address.includes(':') || address.startsWith('127.'))
    return `Cannot determine the IPv4 address at which the other nodes reach the machine. Set it with \`--address\`. ${addressList}`;
  if (!addresses.includes(address))
    return `${address} is not an address of the machine. Choose one with \`--address\`. ${addressList}`;
  const other = nodes.find((node) => node.address === address && node.name !== name);
  return other && `Node ${other.name} already has the address ${address}. Choose another with \`--address\`.`;
}

function clockProblem(
  { clock }: MachineFacts,
  { inspectionStartedAt, inspectionFinishedAt }: PreflightOptions,
): Problem {
  // The machine read its clock between the two local times, and rounded down to a second.
  const ahead = Math.max(0, clock - inspectionFinishedAt) - Math.max(0, inspectionStartedAt - clock - 1);
  if (Math.abs(ahead) <= MAX_CLOCK_SKEW_SECONDS) return undefined;
  const direction = ahead > 0 ? 'ahead of' : 'behind';
  return `The machine's clock is ${Math.round(Math.abs(ahead))} s ${direction} the local clock. Run \`timedatectl set-ntp true\` on the machine whose clock is wrong.`;
}

function diskProblems(
  { free, hasStore, imageDisks }: MachineFacts,
  { storeSize, isWitness }: PreflightOptions,
): Problem[] {
  const forDocker = isWitness ? WITNESS_DOCKER_SPACE_BYTES : DOCKER_SPACE_BYTES;
  const forStore = storeSize ?? (isWitness ? WITNESS_STORE_BYTES : MIN_FREE_BYTES - DOCKER_SPACE_BYTES);
  const needed = forDocker + (hasStore ? 0 : forStore);
  const fix =
    free > forDocker ? 'Free up disk space, or set a smaller `--store-size`.' : 'Free up disk space.';
  return [
    free >= needed
      ? undefined
      : `/var/lib has ${formatSize(free)} free, but the node needs ${formatSize(needed)}, including ${formatSize(forDocker)} for images. ${fix}`,
    ...imageDisks
      .filter((disk) => disk.free < forDocker)
      .map(
        (disk) =>
          `${disk.path} has ${formatSize(disk.free)} free, but the node needs ${formatSize(forDocker)} for images. Free up space on that disk, or enlarge it.`,
      ),
  ];
}

function portProblems({ listening }: MachineFacts): string[] {
  const portsInUse = new Map(
    listening.flatMap(({ port, program }) => (nodePorts.has(port) ? [[port, program]] : [])),
  );
  return [...portsInUse]
    .toSorted(([a], [b]) => a - b)
    .map(
      ([port, program]) =>
        `Port ${port} is in use by ${program || 'another program'}. Stop the program, or move it to another port.`,
    );
}

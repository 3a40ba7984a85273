import { nodePorts } from '../../lib/node-ports.ts';
import type { Facts } from './facts.ts';

/** What somebody wants of a machine, and what is known of the cluster. */
export interface Wanted {
  /** As they were given; undefined: what suits. */
  name: string | undefined;
  address: string | undefined;
  /** Bytes; undefined: what the disk allows. */
  storeSize: number | undefined;
  /** Nodes that are in the cluster. */
  nodes: readonly { name: string; address: string }[];
  /** As look.sh makes it of the certificate of its authority; undefined: there is none yet. */
  authority: string | undefined;
  /** When the machine was asked and when it had answered, by the clock here, in seconds. */
  asked: number;
  answered: number;
}

/** What the machine becomes, and what is in the way. */
export interface Judgement {
  name: string;
  address: string;
  /** It has been set up for this cluster before, whole or in part. */
  isNode: boolean;
  /** A sentence each, with what to do. */
  problems: string[];
}

const GIB = 1024 ** 3;
/** For images and Docker's own data beside the store. */
const ROOM = 4 * GIB;
/** The store then gets 7 GiB. */
const LEAST = 10 * GIB;
/** As far apart as the doctor lets the clocks of nodes be. */
const APART = 30;
const NAME = /^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/;

/** Whether a machine can become what is wanted. */
export function judge(facts: Facts, wanted: Wanted): Judgement {
  const isNode = facts.authority !== '' && facts.authority === wanted.authority;
  const name = wanted.name ?? (isNode ? facts.node.name : facts.host);
  const address = wanted.address ?? (isNode ? facts.node.address : facts.asked);
  const belonging = belongingProblem(facts, { isNode, name, address });
  // What it runs already is what takes its disk and its ports.
  const isFree = !isNode && belonging === undefined;
  const problems = [
    systemProblem(facts),
    dockerProblem(facts),
    belonging,
    nameProblem(name, address, wanted),
    addressProblem(name, address, facts, wanted),
    clockProblem(facts, wanted),
    isFree ? diskProblem(facts, wanted) : undefined,
    facts.hasBtrfs
      ? undefined
      : 'The kernel does not support BTRFS. Install one that does, such as linux-image-amd64.',
    ...(isFree ? portProblems(facts) : []),
    // What is to be a node again may be the one that does not answer.
    ...facts.unreached
      .filter((at) => !at.startsWith(`${address}:`))
      .map(
        (at) =>
          `The machine cannot reach the node at ${at}. Open that port in the firewalls (docs/guides/network.md).`,
      ),
  ];
  return { name, address, isNode, problems: problems.filter((each) => each !== undefined) };
}

type Problem = string | undefined;

function systemProblem({ isRoot, systems, title }: Facts): Problem {
  if (!systems.some((system) => system === 'debian' || system === 'ubuntu'))
    return `The machine runs ${title}, but this command supports only Debian and Ubuntu. Install the node manually (docs/getting-started/manual-install.md).`;
  return isRoot
    ? undefined
    : 'The SSH user is not root. Connect as root@HOST, and add your key to /root/.ssh/authorized_keys on the machine.';
}

function dockerProblem({ dockerVariant }: Facts): Problem {
  if (dockerVariant === 'snap')
    return "Docker is installed as a snap, which cannot read covey's files. Install Docker with apt and move the containers to it first.";
  if (dockerVariant === 'userns-remap')
    return "Docker uses `userns-remap`, which forbids the host network that covey's services need. Use another machine.";
  return undefined;
}

function belongingProblem(
  { authority, node, files }: Facts,
  { isNode, name, address }: { isNode: boolean; name: string; address: string },
): Problem {
  if (isNode) {
    const isSame = node.name === name && node.address === address;
    return isSame
      ? undefined
      : `The machine is already node ${node.name} (${node.address}) of this cluster, and a node's name and address cannot change. Omit \`--name\` and \`--address\`.`;
  }
  const mend =
    'Remove it from its cluster first (docs/guides/nodes.md, "Remove a node"), then move its /etc/covey to another path.';
  if (authority !== '') return `The machine belongs to another cluster as ${node.name || 'a node'}. ${mend}`;
  // What was begun here and broke off has these settings, and no certificate yet.
  if (node.name !== '' && (node.name !== name || node.address !== address))
    return `The machine was set up manually as ${node.name} (${node.address}). ${mend}`;
  if (files === 'other')
    return '/opt/covey contains files that this command did not install. Continue manually with `node/install.sh` there, or move the directory to another path.';
  return undefined;
}

function nameProblem(name: string, address: string, { nodes }: Wanted): Problem {
  if (!NAME.test(name))
    return `"${name}" is not a valid node name. Set \`--name\` to a name of letters, digits, ".", "_" and "-".`;
  const other = nodes.find((node) => node.name === name && node.address !== address);
  return (
    other && `The node at ${other.address} already has the name ${name}. Choose another with \`--name\`.`
  );
}

function addressProblem(name: string, address: string, { addresses }: Facts, { nodes }: Wanted): Problem {
  const has = `The machine's addresses: ${addresses.join(', ') || 'none'}.`;
  if (address === '' || address.includes(':') || address.startsWith('127.'))
    return `Cannot determine the IPv4 address at which the other nodes reach the machine. Set it with \`--address\`. ${has}`;
  if (!addresses.includes(address))
    return `${address} is not an address of the machine. Choose one with \`--address\`. ${has}`;
  const other = nodes.find((node) => node.address === address && node.name !== name);
  return other && `Node ${other.name} already has the address ${address}. Choose another with \`--address\`.`;
}

function clockProblem({ clock }: Facts, { asked, answered }: Wanted): Problem {
  // It looked at its clock at some moment between the two, which are whole seconds there.
  const ahead = Math.max(0, clock - answered) - Math.max(0, asked - clock - 1);
  if (Math.abs(ahead) <= APART) return undefined;
  const where = ahead > 0 ? 'ahead of' : 'behind';
  return `The machine's clock is ${Math.round(Math.abs(ahead))} s ${where} the local clock. Run \`timedatectl set-ntp true\` on the machine whose clock is wrong.`;
}

function diskProblem({ free, hasStore }: Facts, { storeSize }: Wanted): Problem {
  const needed = hasStore ? ROOM : storeSize === undefined ? LEAST : storeSize + ROOM;
  if (free >= needed) return undefined;
  const [has, needs] = [free, needed].map((bytes) => (bytes / GIB).toFixed(1));
  return `/var/lib has ${has} GiB free, but the node needs ${needs} GiB. Free up disk space, or set a smaller \`--store-size\`.`;
}

function portProblems({ listening }: Facts): string[] {
  const taken = new Map(
    listening.flatMap(({ port, program }) => (nodePorts.has(port) ? [[port, program]] : [])),
  );
  return [...taken]
    .toSorted(([a], [b]) => a - b)
    .map(
      ([port, program]) =>
        `Port ${port} is in use by ${program || 'another program'}. Stop the program, or move it to another port.`,
    );
}

import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { withOutput } from '../../lib/output-block.ts';

/** Whom the Consul of a node lets in, from whoever comes to nodes alone: see `node/consul.sh`. */
export const CONSUL_STATES = ['open', 'ready', 'eager', 'closed'] as const;
export type ConsulState = (typeof CONSUL_STATES)[number];

/** What a machine tells of itself before anything changes on it (`node/look.sh`). */
export interface Facts {
  /** Seconds since 1970. */
  clock: number;
  isRoot: boolean;
  /** `debian`, `ubuntu`, …, and what it is derived from. */
  systems: string[];
  title: string;
  arch: string;
  host: string;
  /** By which SSH came. */
  asked: string;
  addresses: string[];
  /** Bytes of the disk with Docker's data and the store. */
  free: number;
  hasBtrfs: boolean;
  hasStore: boolean;
  /** By the settings of the node that it is, or was to become; empty: of none. */
  node: { name: string; address: string };
  /** Digest of the certificate of the node's authority; empty: it has none. */
  authority: string;
  /** Digest of the package in /opt/covey; `other`: something else is there; empty: nothing. */
  files: string;
  docker: string;
  /** `snap` or `userns-remap` if covey cannot run on this Docker; otherwise empty. */
  dockerVariant: string;
  containers: string[];
  /** What its Consul does by now, where its settings may already say the next. */
  consul: ConsulState;
  /** Whether its files can close it. */
  closes: boolean;
  listening: { port: number; program: string }[];
  /** `address:port` of other nodes. */
  unreached: string[];
}

const ONE = [
  'clock',
  'user',
  'system',
  'like',
  'title',
  'arch',
  'host',
  'asked',
  'free',
  'btrfs',
  'store',
  'node',
  'nodeAddress',
  'authority',
  'files',
  'docker',
  'dockerVariant',
  'consul',
  'settled',
  'closes',
] as const;

const number = z.coerce.number().int().min(0);

/** Reads what `look.sh` printed. Errors: `failed` where that is no answer of it. */
export function parseFacts(target: string, text: string): Facts {
  const pairs = text.split('\n').flatMap((line) => {
    const [, key = '', value = ''] = /^(\w+)=(.*)$/.exec(line) ?? [];
    return key === '' ? [] : [[key, value.trim()] as const];
  });
  const all = (wanted: string) => pairs.flatMap(([key, value]) => (key === wanted ? [value] : []));
  const one = Object.fromEntries(ONE.map((key) => [key, all(key)[0] ?? ''])) as Record<
    (typeof ONE)[number],
    string
  >;
  const numbers = z.object({ clock: number.min(1), free: number }).safeParse(one);
  if (!numbers.success) {
    const message = `Cannot inspect ${target}: it did not return the expected system information.`;
    throw new CoveyError('failed', withOutput(message, text.trim().slice(0, 200)), {
      hint: `Run \`ssh ${target} uname -a\` to check that the account can run commands.`,
    });
  }
  return {
    clock: numbers.data.clock,
    isRoot: one.user === '0',
    systems: [one.system, ...one.like.split(' ')].filter(Boolean),
    title: one.title || one.system || 'an unknown system',
    arch: one.arch,
    host: one.host.split('.')[0] ?? '',
    asked: one.asked,
    addresses: all('address').filter((address) => !address.startsWith('127.')),
    free: numbers.data.free * 1024,
    hasBtrfs: one.btrfs === 'yes',
    hasStore: one.store === 'yes',
    node: { name: one.node, address: one.nodeAddress },
    authority: one.authority,
    files: one.files,
    docker: one.docker,
    dockerVariant: one.dockerVariant,
    containers: all('container'),
    consul: stateOf(one),
    closes: one.closes === 'yes',
    listening: all('listens').map((words) => {
      const [port, ...program] = words.split(' ');
      return { port: Number(port), program: program.join(' ') };
    }),
    unreached: all('unreached'),
  };
}

function stateOf({ consul, settled }: { consul: string; settled: string }): ConsulState {
  const at = (CONSUL_STATES as readonly string[]).indexOf(consul);
  // A node of an earlier version says nothing.
  return CONSUL_STATES[settled === 'yes' ? at : at - 1] ?? 'open';
}

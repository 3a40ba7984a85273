import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { withOutput } from '../../lib/output-block.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import type { SshMachine } from './ssh.ts';

/**
 * The access states of a node's Consul, from open to anyone to nodes only. See `node/consul.sh`.
 */
export const CONSUL_STATES = ['open', 'ready', 'eager', 'closed'] as const;
export type ConsulState = (typeof CONSUL_STATES)[number];

/** The state of a machine before any change, as `node/inspect.sh` reports it. */
export interface MachineFacts {
  /** The machine's time, in Unix seconds. */
  clock: number;
  /** True if the SSH user is root or has passwordless sudo. */
  isRoot: boolean;
  /** Changes with every boot. */
  bootId: string;
  hasSystemd: boolean;
  /** The process that holds a lock of apt, if the installation needs apt. Otherwise empty. */
  aptLock: string;
  /** The distribution, such as `debian` or `ubuntu`, and those that it is derived from. */
  systems: string[];
  title: string;
  arch: string;
  host: string;
  /** The address that SSH connected to. */
  sshAddress: string;
  addresses: string[];
  /** Free bytes in /var/lib, which has the volume store and usually Docker's data. */
  free: number;
  /** The directories of Docker's images that are on another disk, with their free bytes. */
  imageDisks: { path: string; free: number }[];
  hasBtrfs: boolean;
  hasStore: boolean;
  /**
   * The name and address in the machine's node settings, even from an unfinished setup, or empty.
   */
  node: { name: string; address: string };
  /** The digest of the node's CA certificate. Empty if it has none. */
  caDigest: string;
  /**
   * The digest of the package in /opt/covey. `other` if it has other contents, empty if it is
   * missing.
   */
  files: string;
  /** The digests of the packages in the peer's image and in its container. Empty if unknown. */
  image: string;
  running: string;
  /** The version of the running peer, or else of the files in /opt/covey. Empty if there are none. */
  version: string;
  docker: string;
  /** `snap` or `userns-remap` if covey cannot run on this Docker; otherwise empty. */
  dockerVariant: string;
  containers: string[];
  /**
   * The state that Consul is running with. The node's settings may already specify the next one.
   */
  consul: ConsulState;
  listening: { port: number; program: string }[];
}

const SINGLE_VALUE_KEYS = [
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
  'bootId',
  'systemd',
  'aptLock',
  'image',
  'running',
  'version',
] as const;

const nonNegativeInteger = z.coerce.number().int().min(0);

/** Inspects a machine without changing it. */
export async function inspectMachine(machine: SshMachine, signal: AbortSignal): Promise<MachineFacts> {
  const input = await readFile(new URL('../../../node/inspect.sh', import.meta.url));
  const options = { label: 'The inspection script', signal, input, allowsAnyUser: true };
  return parseMachineFacts(machine.target, await machine.run(['sh', '-s', '--'], options));
}

/** Parses the output of `inspect.sh`. Errors: `failed` if the text is not such output. */
export function parseMachineFacts(target: string, text: string): MachineFacts {
  const pairs = text.split('\n').flatMap((line) => {
    const [, key = '', value = ''] = /^(\w+)=(.*)$/.exec(line) ?? [];
    return key === '' ? [] : [[key, value.trim()] as const];
  });
  const valuesOf = (name: string) => pairs.flatMap(([key, value]) => (key === name ? [value] : []));
  const values = Object.fromEntries(SINGLE_VALUE_KEYS.map((key) => [key, valuesOf(key)[0] ?? ''])) as Record<
    (typeof SINGLE_VALUE_KEYS)[number],
    string
  >;
  const numbers = z.object({ clock: nonNegativeInteger.min(1), free: nonNegativeInteger }).safeParse(values);
  if (!numbers.success) {
    const message = `Cannot inspect ${target}: it did not return the expected system information.`;
    throw new CoveyError('failed', withOutput(message, text.trim().slice(0, 200)), {
      hint: `Run \`ssh ${shellQuote(target)} uname -a\` to check that the account can run commands.`,
    });
  }
  return {
    clock: numbers.data.clock,
    isRoot: values.user === '0',
    systems: [values.system, ...values.like.split(' ')].filter(Boolean),
    title: values.title || values.system || 'an unknown system',
    arch: values.arch,
    host: values.host.split('.')[0] ?? '',
    sshAddress: values.asked,
    addresses: valuesOf('address').filter((address) => !address.startsWith('127.')),
    free: numbers.data.free * 1024,
    imageDisks: valuesOf('imageDisk').map((words) => {
      const [kib, ...path] = words.split(' ');
      return { path: path.join(' '), free: Number(kib) * 1024 };
    }),
    hasBtrfs: values.btrfs === 'yes',
    hasStore: values.store === 'yes',
    node: { name: values.node, address: values.nodeAddress },
    caDigest: values.authority,
    files: values.files,
    image: values.image,
    running: values.running,
    version: values.version,
    bootId: values.bootId,
    hasSystemd: values.systemd === 'yes',
    aptLock: values.aptLock,
    docker: values.docker,
    dockerVariant: values.dockerVariant,
    containers: valuesOf('container'),
    consul: consulStateOf(values),
    listening: valuesOf('listens').map((words) => {
      const [port, ...program] = words.split(' ');
      return { port: Number(port), program: program.join(' ') };
    }),
  };
}

function consulStateOf({ consul, settled }: { consul: string; settled: string }): ConsulState {
  const index = (CONSUL_STATES as readonly string[]).indexOf(consul);
  // A node of an earlier version has no such setting, and is open.
  return CONSUL_STATES[settled === 'yes' ? index : index - 1] ?? 'open';
}

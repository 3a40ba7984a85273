import { readdir, readlink } from 'node:fs/promises';
import { type KernelListener, parseListeners } from '../../../docker/connections.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { ifExists, readIfExists } from '../../../lib/files.ts';
import { withOutput } from '../../../lib/output-block.ts';
import { haproxyDefaults } from '../../../render/haproxy/settings.ts';
import { type PortOwner, type PortSource, parseSocketInodes } from '../checks/proxies.ts';
import type { NodeCheckDeps } from './deps.ts';

/** HAProxy's processes are in another container, so this command has to run in that container. */
const FIND_SOCKETS_COMMAND = [
  'find',
  '/proc',
  '-maxdepth',
  '4',
  '-path',
  '/proc/[0-9]*/fd/*',
  '-lname',
  'socket:*',
];

export function createPortSource({ config, engine }: Pick<NodeCheckDeps, 'config' | 'engine'>): PortSource {
  const { haproxyContainer } = config;
  const socketsOf: Record<PortOwner, (signal: AbortSignal) => Promise<ReadonlySet<string>>> = {
    peer: ownSockets,
    haproxy: async (signal) => {
      const argv = [...FIND_SOCKETS_COMMAND, '-printf', '%l\n'];
      const { stdout, stderr } = await engine.exec(haproxyContainer, argv, { signal });
      // Ignore the exit status: `find` also fails if a process exits during the scan.
      if (stdout === '')
        throw new CoveyError('failed', withOutput(`Cannot list the sockets of ${haproxyContainer}.`, stderr));
      return parseSocketInodes(stdout);
    },
  };
  return {
    expected: [
      ...Object.values(haproxyDefaults.ports).map((port) => ({ port, owner: 'haproxy' as const })),
      { port: config.listen.port, owner: 'peer' },
      ...(config.metrics.enabled ? [{ port: config.metrics.port, owner: 'peer' as const }] : []),
    ],
    haproxyContainer,
    listeners: async () => (await listHostListeners()).filter(({ protocol }) => protocol === 'tcp'),
    socketsOf: (owner, signal) => socketsOf[owner](signal),
  };
}

const SOCKET_TABLES = [
  ['tcp', 'tcp'],
  ['tcp6', 'tcp'],
  ['udp', 'udp'],
  ['udp6', 'udp'],
] as const;

/** Returns all listening sockets of the host. The peer runs in the host's network namespace. */
export async function listHostListeners(): Promise<KernelListener[]> {
  const found = SOCKET_TABLES.map(async ([name, protocol]) =>
    // The IPv6 tables are missing if the kernel has no IPv6 support.
    parseListeners((await readIfExists(`/proc/net/${name}`)) ?? '', protocol),
  );
  return (await Promise.all(found)).flat();
}

async function ownSockets(): Promise<ReadonlySet<string>> {
  const directory = '/proc/self/fd';
  const links = await Promise.all(
    (await readdir(directory)).map((name) => descriptorTarget(`${directory}/${name}`)),
  );
  return parseSocketInodes(links.join('\n'));
}

/** Returns the target of a file descriptor's link, or '' if the descriptor has been closed. */
async function descriptorTarget(link: string): Promise<string> {
  return (await ifExists(readlink(link))) ?? '';
}

import { readdir, readlink } from 'node:fs/promises';
import { type Listener, parseListeners } from '../../docker/connections.ts';
import { type Owner, type PortSource, parseSockets } from '../../doctor/proxies.ts';
import { CoveyError } from '../../lib/errors.ts';
import { hasCode, readIfThere } from '../../lib/files.ts';
import { withOutput } from '../../lib/output-block.ts';
import { haproxyDefaults } from '../../render/haproxy/settings.ts';
import type { ExaminerDeps } from './deps.ts';

/** HAProxy's processes are in another container, whose own tools have to look at them. */
const SOCKETS = ['find', '/proc', '-maxdepth', '4', '-path', '/proc/[0-9]*/fd/*', '-lname', 'socket:*'];

export function ports({ config, engine }: Pick<ExaminerDeps, 'config' | 'engine'>): PortSource {
  const { haproxyContainer } = config;
  const socketsOf: Record<Owner, (signal: AbortSignal) => Promise<ReadonlySet<string>>> = {
    peer: ownSockets,
    haproxy: async (signal) => {
      const argv = [...SOCKETS, '-printf', '%l\n'];
      const { stdout, stderr } = await engine.exec(haproxyContainer, argv, { signal });
      // Its exit status tells of processes that went while it looked.
      if (stdout === '')
        throw new CoveyError('failed', withOutput(`Cannot list the sockets of ${haproxyContainer}.`, stderr));
      return parseSockets(stdout);
    },
  };
  return {
    expected: [
      ...Object.values(haproxyDefaults.ports).map((port) => ({ port, owner: 'haproxy' as const })),
      { port: config.listen.port, owner: 'peer' },
      ...(config.metrics.enabled ? [{ port: config.metrics.port, owner: 'peer' as const }] : []),
    ],
    haproxyContainer,
    listeners: async () => (await allListeners()).filter(({ protocol }) => protocol === 'tcp'),
    socketsOf: (owner, signal) => socketsOf[owner](signal),
  };
}

const TABLES = [
  ['tcp', 'tcp'],
  ['tcp6', 'tcp'],
  ['udp', 'udp'],
  ['udp6', 'udp'],
] as const;

/** All sockets of the host that listen: the peer is in the host's network. */
export async function allListeners(): Promise<Listener[]> {
  const found = TABLES.map(async ([name, protocol]) =>
    // There is no table for IPv6 where the kernel has none.
    parseListeners((await readIfThere(`/proc/net/${name}`)) ?? '', protocol),
  );
  return (await Promise.all(found)).flat();
}

async function ownSockets(): Promise<ReadonlySet<string>> {
  const folder = '/proc/self/fd';
  const links = await Promise.all((await readdir(folder)).map((name) => target(`${folder}/${name}`)));
  return parseSockets(links.join('\n'));
}

/** What a descriptor is; one that was closed meanwhile is nothing. */
async function target(link: string): Promise<string> {
  try {
    return await readlink(link);
  } catch (thrown) {
    if (hasCode(thrown, 'ENOENT')) return '';
    throw thrown;
  }
}

import { rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import type { Config } from '../../config/schema.ts';
import type { ConsulClient } from '../../consul/client.ts';
import { consulLeaderAddress, createConsulMembers } from '../../consul/members.ts';
import { ifExists, writeIfChanged } from '../../lib/files.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';

const POLL_INTERVAL_MS = 5_000;
const JOIN_FILE = 'join.json';
const serversSchema = z.array(z.string());

/** Returns the directory of the Consul settings that the peer writes. Consul reads it last. */
export const consulClusterDirectory = ({ consul }: Pick<Config, 'consul'>): string =>
  join(dirname(consul.tokenFile), 'cluster');

/**
 * Writes Consul settings that disable bootstrapping and list the other servers. The file is outside
 * Consul's data directory, so a server that loses its data joins the existing cluster and cannot
 * elect itself leader of an empty one. The only server of a cluster has no such file.
 * @param directory a configuration directory that Consul reads after its main one
 * @param cachedAddress this node's address. It saves the largest of the queries.
 */
export async function updateJoinConfig(
  consul: ConsulClient,
  directory: string,
  signal: AbortSignal,
  cachedAddress?: string,
): Promise<void> {
  const leader = await consulLeaderAddress(consul, signal);
  const { body } = await consul.call((o) => consul.raw.status.peers(o), { signal });
  const servers = serversSchema.parse(body);
  // Before the first election, and while a server replays the Raft log, the list is not current.
  if (leader === undefined || !servers.includes(leader)) return;
  const ownAddress = cachedAddress ?? (await createConsulMembers(consul).self(signal)).address;
  const others = servers
    .map((server) => server.slice(0, server.lastIndexOf(':')))
    .filter((address) => address !== ownAddress);
  if (others.length === 0) await rm(join(directory, JOIN_FILE), { force: true });
  else await writeJoinConfig(directory, others);
}

/** Writes the file of `updateJoinConfig` with these addresses. */
export async function writeJoinConfig(directory: string, addresses: readonly string[]): Promise<void> {
  const settings = { bootstrap_expect: 0, retry_join: addresses.toSorted() };
  await writeIfChanged(join(directory, JOIN_FILE), `${JSON.stringify(settings, null, 2)}\n`, { sync: true });
}

/** Keeps the file of `updateJoinConfig` current until the signal aborts. */
export async function maintainJoinConfig(
  deps: {
    consul: ConsulClient;
    config: Pick<Config, 'consul'>;
    cachedAddress?: () => string | undefined;
    logger: Logger;
  },
  signal: AbortSignal,
): Promise<void> {
  const directory = consulClusterDirectory(deps.config);
  // docker-compose.yml mounts it. Without it, this peer uses a Consul that covey does not run.
  if ((await ifExists(stat(directory))) === undefined) return;
  await poll(
    () => updateJoinConfig(deps.consul, directory, signal, deps.cachedAddress?.()),
    {
      intervalMs: POLL_INTERVAL_MS,
      isAligned: true,
      onError: ({ message }) =>
        deps.logger.warn(`Cannot update Consul's list of servers in ${directory}: ${message}`),
    },
    signal,
  );
}

import { isIP } from 'node:net';
import { canonicalAddress, isInNetworks } from '../../lib/ip-addresses.ts';
import { CLIENT_TABLE } from '../../render/haproxy/client-table.ts';
import { frontendsOfPort } from '../../render/haproxy/proxy-names.ts';
import type { HaproxyCommand } from './runtime.ts';

/** A port of an app, with the addresses and networks that it admits. */
export interface AdmittingPort {
  /** The field of the app's record. */
  haproxy: unknown;
  port: number;
  networks: readonly string[];
}

/** Listing 50,000 connections takes a few seconds on a busy node. */
const LIST_TIMEOUT_MS = 30_000;

const asNetwork = (text: string): string =>
  text.includes('/') ? text : `${text}/${isIP(text) === 6 ? 128 : 32}`;

/** Returns a check for each frontend that listens on the port or on one of its `peer_port`s. */
function frontendChecksOf({ haproxy, port, networks }: AdmittingPort) {
  const admits = (client: string) => isInNetworks(client, networks.map(asNetwork));
  return frontendsOfPort(haproxy, port).map((each) => ({ ...each, admits }));
}

/** Sends a command to one of HAProxy's worker processes. */
type WorkerCommand = (line: string) => Promise<string>;

/** Returns all workers, including the old ones that keep their connections after a reload. */
async function listWorkers(master: HaproxyCommand, signal: AbortSignal): Promise<WorkerCommand[]> {
  // The master process keeps the connection open after a response.
  const send = (line: string) => master(`${line}; quit`, signal, LIST_TIMEOUT_MS);
  const processes = (await send('show proc')).matchAll(/^(\d+)\s+worker\s/gm);
  return Array.from(
    processes,
    ([, pid]) =>
      (line) =>
        send(`@!${pid} ${line}`),
  );
}

/** Returns false if the session has been closed meanwhile. */
const closeSession = async (worker: WorkerCommand, id: string): Promise<boolean> =>
  (await worker(`shutdown session ${id}`)) === '';

/** Spells a client's address and port in one way, whether HAProxy or Caddy has reported them. */
export const formatSource = (address: string, port: string): string =>
  `${canonicalAddress(address).replace(/^::ffff:(?=.*\.)/, '')} ${port}`;

/**
 * Returns the open connections for sites, each with its client as in `formatSource`. For plain HTTP, it
 * omits those without a running request.
 * @param master the command socket of HAProxy's master process
 */
export async function listSiteConnections(
  master: HaproxyCommand,
  signal: AbortSignal,
): Promise<{ source: string; close(): Promise<boolean> }[]> {
  const connections = [];
  for (const worker of await listWorkers(master, signal)) {
    // Only the long listing has the IDs, so it is read at most once, and only to close a session.
    let listing: Promise<string> | undefined;
    async function close(id: string): Promise<boolean> {
      listing ??= worker('show sess all');
      const [, session] = new RegExp(`^(0x[\\da-f]+): \\S+ id=${id} `, 'm').exec(await listing) ?? [];
      return session !== undefined && closeSession(worker, session);
    }
    const entries = (await worker(`show table ${CLIENT_TABLE}`)).matchAll(
      / key=([\da-f.:]+)\/(\d+)?-?\/(\d+) use=[1-9]/g,
    );
    // A relay between two nodes reports the port 0, for which HAProxy has no value.
    for (const [, address = '', port = '0', id = ''] of entries)
      connections.push({ source: formatSource(address, port), close: () => close(id) });
  }
  return connections;
}

/**
 * Closes the connections to these ports whose clients are not admitted, and returns their number.
 * @param master the command socket of HAProxy's master process
 */
export async function closeUnadmittedSessions(
  master: HaproxyCommand,
  ports: readonly AdmittingPort[],
  signal: AbortSignal,
): Promise<number> {
  const checks = Map.groupBy(ports.flatMap(frontendChecksOf), ({ frontend }) => frontend);
  let count = 0;
  for (const worker of await listWorkers(master, signal)) {
    const serverPortOf = async (id: string) =>
      Number(/^\s*frontend=.* addr=\S+:(\d+)$/m.exec(await worker(`show sess ${id}`))?.[1]);
    const sessions = (await worker('show sess')).matchAll(
      /^(0x[\da-f]+): \S+ src=([\da-f.:]+):\d+ fe=(\S+)/gm,
    );
    for (const [, id = '', client = '', frontend = ''] of sessions)
      for (const check of checks.get(frontend) ?? []) {
        if (check.admits(client) || (check.hasOtherPorts && !check.ports.includes(await serverPortOf(id))))
          continue;
        if (await closeSession(worker, id)) count += 1;
        break;
      }
  }
  return count;
}

import { isIP } from 'node:net';
import { unlessInvalid } from '../../lib/errors.ts';
import { isInNetworks } from '../../lib/ip-addresses.ts';
import { readHaproxy } from '../../render/haproxy/definition.ts';
import { boundPortRanges, entryListensOn, portScopeOf } from '../../render/haproxy/port-scope.ts';
import { frontendName } from '../../render/haproxy/sections.ts';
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
  // An invalid definition is in quarantine, which status reports.
  const definition = unlessInvalid(() => readHaproxy(haproxy)) ?? {};
  const ports = portScopeOf(definition, port)?.ports ?? [];
  return Object.entries(definition)
    .filter(([, entry]) => ports.some((each) => entryListensOn(entry, each)))
    .map(([key, entry]) => ({
      frontend: frontendName(key, false),
      ports,
      hasOtherPorts: boundPortRanges(entry).some(([first, last]) => first < last || !ports.includes(first)),
      admits: (client: string) => isInNetworks(client, networks.map(asNetwork)),
    }));
}

/**
 * Closes the connections to these ports whose clients are not admitted, and returns their number. That includes
 * the old processes, which keep their connections after a reload.
 * @param master the command socket of HAProxy's master process
 */
export async function closeUnadmittedSessions(
  master: HaproxyCommand,
  ports: readonly AdmittingPort[],
  signal: AbortSignal,
): Promise<number> {
  const checks = Map.groupBy(ports.flatMap(frontendChecksOf), ({ frontend }) => frontend);
  // The master process keeps the connection open after a response.
  const send = (line: string) => master(`${line}; quit`, signal, LIST_TIMEOUT_MS);
  let count = 0;
  for (const [, pid] of (await send('show proc')).matchAll(/^(\d+)\s+worker\s/gm)) {
    const worker = (line: string) => send(`@!${pid} ${line}`);
    const serverPortOf = async (id: string) =>
      Number(/^\s*frontend=.* addr=\S+:(\d+)$/m.exec(await worker(`show sess ${id}`))?.[1]);
    const sessions = (await worker('show sess')).matchAll(
      /^(0x[\da-f]+): \S+ src=([\da-f.:]+):\d+ fe=(\S+)/gm,
    );
    for (const [, id = '', client = '', frontend = ''] of sessions)
      for (const check of checks.get(frontend) ?? []) {
        if (check.admits(client) || (check.hasOtherPorts && !check.ports.includes(await serverPortOf(id))))
          continue;
        // HAProxy responds with an error if the connection has been closed meanwhile.
        if ((await worker(`shutdown session ${id}`)) === '') count += 1;
        break;
      }
  }
  return count;
}

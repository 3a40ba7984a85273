import { Resolver } from 'node:dns/promises';
import { formatElapsed, MINUTE_MS } from '../../../lib/durations.ts';
import { abortError, asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { pollFor } from '../../../lib/retry.ts';
import { parseDnsServer, queryRecordSet } from '../../ingress/index.ts';
import type { ChallengeZone } from './zones.ts';

const PROPAGATION_TIMES = { timeoutMs: 10 * MINUTE_MS, intervalMs: 2_000 };
const QUERY_LIMITS = { timeout: 2_000, tries: 2 };
const MAX_NAME_SERVERS = 13;

/**
 * Returns the addresses of a zone's authoritative servers, and of the server that accepts its
 * updates. The latter is the only one for a private zone that the node cannot resolve.
 * @throws CoveyError `unavailable` if there is none
 */
export async function findNameServers(
  { name, server }: Pick<ChallengeZone, 'name' | 'server'>,
  resolver: Pick<Resolver, 'resolveNs' | 'resolve4' | 'resolve6'> = new Resolver(QUERY_LIMITS),
): Promise<string[]> {
  const errors: string[] = [];
  const orNone = <T>(query: Promise<T[]>): Promise<T[]> =>
    query.catch((thrown: unknown) => {
      errors.push(String(thrown));
      return [];
    });
  const hosts = (await orNone(resolver.resolveNs(name))).slice(0, MAX_NAME_SERVERS);
  const queries = hosts.flatMap((host) => [resolver.resolve4(host), resolver.resolve6(host)]);
  const listed = (await Promise.all(queries.map(orNone))).flatMap((addresses) => addresses.slice(0, 1));
  const servers = [...(server === '' ? [] : [server]), ...listed];
  if (servers.length > 0) return [...new Set(servers)];
  throw new CoveyError('unavailable', `Cannot find the name servers of ${name} (${errors[0]}).`, {
    hint: 'Check the NS records of the zone, or set `acme.nameServers`.',
  });
}

/**
 * Waits until every authoritative server that responds, and at least one, returns the TXT value. A CA validates
 * only once, and limits failed validations.
 * @throws CoveyError `timeout`, `cancelled`
 */
export async function waitForTextRecord(
  { name, value, servers }: { name: string; value: string; servers: readonly string[] },
  signal: AbortSignal,
  { timeoutMs, intervalMs } = PROPAGATION_TIMES,
): Promise<void> {
  const query = (server: string): Promise<string> =>
    queryRecordSet(parseDnsServer(server), { name, type: 'TXT' }, signal).then(
      ({ values }) => (values.includes(value) ? 'present' : 'missing'),
      (thrown: unknown) => asCoveyError(thrown).message,
    );
  let results: string[] = [];
  const findRecord = async (): Promise<true | undefined> => {
    results = await Promise.all(servers.map(query));
    return (results.includes('present') && !results.includes('missing')) || undefined;
  };
  if (await pollFor(findRecord, { intervalMs, timeoutMs }, signal)) return;
  if (signal.aborted) throw abortError(signal, `The wait for the TXT record ${name}`);
  const states = servers.map((server, index) => `${server}: ${results[index]}`).join(', ');
  throw new CoveyError(
    'timeout',
    `The TXT record ${name} has not reached the name servers after ${formatElapsed(timeoutMs)} (${states}).`,
    { hint: 'Check that these servers serve the zone that covey updates, or set `acme.nameServers`.' },
  );
}

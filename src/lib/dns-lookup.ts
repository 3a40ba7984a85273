import { Resolver } from 'node:dns/promises';
import { canonicalAddress } from './ip-addresses.ts';

const QUERY_LIMITS = { timeout: 1_000, tries: 2 };
const MAX_NAME_SERVERS = 4;
const MAX_ALIASES = 8;

/** `no-data` means that the name has other records, or belongs to a delegated zone. */
type Answer = { addresses: string[] } | { alias: string } | 'no-data' | 'no-response';

export interface LookupOptions {
  /** The servers to query before a zone's own, as `IP` or `IP:PORT`. */
  nameServers?: readonly string[];
  /** Replaces the node's resolver in tests. */
  resolver?: string | undefined;
  /** Replaces port 53 of a zone's name servers in tests. */
  port?: number;
}

/**
 * Returns the addresses that a CA would find for a host: none if there is no record, or undefined
 * if DNS did not respond. It queries the authoritative servers, because the node's resolver may
 * return an old record, or the absence of one, for hours. It never throws.
 */
export async function lookupAuthoritative(
  host: string,
  options: LookupOptions = {},
): Promise<string[] | undefined> {
  let name = host;
  for (let aliases = 0; aliases <= MAX_ALIASES; aliases++) {
    const answer = await queryZones(name, options);
    if (answer === undefined) return await lookupCached(name, options);
    if ('addresses' in answer) return answer.addresses;
    name = answer.alias;
  }
  return undefined;
}

/** Like `lookupAuthoritative`, but queries the node's resolver. */
export async function lookupCached(
  host: string,
  { resolver }: LookupOptions = {},
  signal?: AbortSignal,
): Promise<string[] | undefined> {
  const answer = await queryServer(host, resolver, signal);
  if (answer === 'no-response') return undefined;
  return answer !== 'no-data' && 'addresses' in answer ? answer.addresses : [];
}

/** Descends through the zones above a host, so that the resolver rarely caches the host's absence. */
async function queryZones(host: string, options: LookupOptions) {
  const labels = host.split('.');
  const zones = labels.slice(1).map((_, index) => labels.slice(-index - 2).join('.'));
  let answer = await queryServers(host, options.nameServers ?? []);
  for (const zone of zones) answer ??= await queryServers(host, await nameServersOf(zone, options));
  return answer;
}

/** Merges the answers, because a CA may query any server. Returns undefined if none has one. */
async function queryServers(host: string, servers: readonly string[]) {
  const all = await Promise.all(servers.map((server) => queryServer(host, server)));
  const answers = all.filter((answer) => typeof answer !== 'string');
  const lists = answers.flatMap((answer) => ('addresses' in answer ? [answer.addresses] : []));
  if (lists.length === 0) return answers[0];
  const isMissing = all.includes('no-data') || lists.some(({ length }) => length === 0);
  return { addresses: isMissing ? [] : [...new Set(lists.flat())].sort() };
}

async function nameServersOf(zone: string, { resolver: server, port = 53 }: LookupOptions) {
  const resolver = createResolver(server);
  // Most names are not zones. After any other failure, the lookup falls back to the resolver.
  const none = (): string[] => [];
  const names = (await resolver.resolveNs(zone).catch(none)).sort().slice(0, MAX_NAME_SERVERS);
  const addresses = await Promise.all(names.map((name) => resolver.resolve4(name).catch(none)));
  return addresses.flatMap((all) => all.slice(0, 1)).map((address) => `${address}:${port}`);
}

async function queryServer(host: string, server?: string, signal?: AbortSignal): Promise<Answer> {
  if (signal?.aborted) return 'no-response';
  const resolver = createResolver(server, signal);
  const results = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)]);
  const addresses = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  if (addresses.length > 0) return { addresses: addresses.map(canonicalAddress) };
  const codes = results.map((result) => (result.status === 'rejected' ? result.reason.code : 'ENODATA'));
  if (codes.every((code) => code === 'ENOTFOUND')) return { addresses: [] };
  if (codes.some((code) => code !== 'ENODATA' && code !== 'ENOTFOUND')) return 'no-response';
  // The query fails if the name is not an alias.
  const [alias] = await resolver.resolveCname(host).catch(() => []);
  return alias === undefined ? 'no-data' : { alias };
}

/**
 * Returns a resolver for one lookup, because a resolver has its own cache. Unlike `getaddrinfo`, it
 * can be cancelled.
 */
export function createResolver(server?: string, signal?: AbortSignal): Resolver {
  const resolver = new Resolver(QUERY_LIMITS);
  if (server !== undefined) resolver.setServers([server]);
  signal?.addEventListener('abort', () => resolver.cancel(), { once: true });
  return resolver;
}

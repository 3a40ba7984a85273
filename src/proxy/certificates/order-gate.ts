import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { DAY_MS, MINUTE_MS } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { readIfExists } from '../../lib/files.ts';
import { readJson } from '../../lib/json.ts';
import type { Logger } from '../../lib/logger.ts';
import { logFailedWrite, logStateLoss, openStateFile } from '../../lib/state-file.ts';
import { wildcardFor } from '../../render/wildcards.ts';
import { withArrivalRoute } from '../arrival-probe.ts';
import type { CaddyConfig } from '../caddy/config-schema.ts';
import { type HttpsHosts, httpsHostsOf, withManagedHosts, withOrderLog } from '../caddy/orders.ts';
import { withLoadedCertificates } from '../caddy/wildcards.ts';
import { certificateDirectoryOf } from './names.ts';
import { fallbackTimeOf, findNewestCertificate, type NewestCertificate } from './newest.ts';
import type { CaddyStorage } from './storage.ts';
import { isPeerIssuer, type WildcardCertificateLoader, wildcardIssuerOf } from './wildcards.ts';

/** Caddy places 10 orders in 10 seconds, and a large batch of new hosts takes minutes. */
const ORDER_TIMEOUT_MS = 10 * MINUTE_MS;

/** An attempt outlives its site, so that deploying the site again does not reset the backoff. */
const ATTEMPT_RETENTION_MS = 7 * DAY_MS;

const attemptSchema = z.object({
  host: z.string(),
  /** The ACME settings. Other settings start without a backoff. */
  settings: z.string(),
  /** In Unix milliseconds. */
  startedAt: z.number(),
  /** The number of attempts with this `confidence`, including this one. */
  count: z.number(),
  /** How likely a validation was to reach this node, from 0 to 3. */
  confidence: z.number(),
  /** Absent while the order runs. */
  error: z.string().optional(),
});

/** The last attempt to obtain the first certificate of a host. */
export type OrderAttempt = z.output<typeof attemptSchema>;

/** This includes a host whose certificate the peer has ordered, but fails to renew. */
export interface HostWithoutCertificate {
  host: string;
  attempt: OrderAttempt | undefined;
  /** The wildcard whose certificate the host would use if this node had it. */
  wildcard: string | undefined;
}

/**
 * Decides for which hosts Caddy may order a first certificate. Caddy would order at once, and again
 * after each reload. It keeps managing every host that has a stored certificate, unless the peer has
 * ordered a newer one, which the gate loads instead.
 */
export interface OrderGate {
  /** The value with which this node's Caddy responds to `probeArrival`. */
  arrivalId: string;
  /**
   * Returns the configuration to load. A host without a certificate is managed only during an attempt.
   * @param options.tlsServers the names of the servers that accept TLS connections
   * @param options.run the socket directory, as Caddy sees it
   */
  restrict(config: CaddyConfig, options: { tlsServers: string[]; run: string }): Promise<CaddyConfig>;
  /** Returns the wildcards whose certificates the last result of `restrict` needs for previews. */
  previewWildcards(): string[];
  /** Returns the hosts that need a certificate. Reloads Caddy if it does not use an available one. */
  refresh(): Promise<HostWithoutCertificate[]>;
  /** Makes Caddy order certificates now. */
  start(attempts: readonly Pick<OrderAttempt, 'host' | 'count' | 'confidence'>[]): Promise<void>;
}

interface Survey {
  /** The hosts that use a wildcard certificate. */
  shared: string[];
  /** The hosts that use a certificate which a peer has ordered. */
  fromPeer: ReadonlyMap<string, NewestCertificate>;
  missing: HostWithoutCertificate[];
}

const isOverdue = (certificate: NewestCertificate): boolean => Date.now() >= fallbackTimeOf(certificate);

export async function openOrderGate(deps: {
  /** The directory of the peer's state files, and the socket directory. */
  paths: { state: string; run: string };
  arrivalId: string;
  storage: Pick<CaddyStorage, 'isAccessible' | 'acmeDirectories' | 'certificatesNamed'>;
  acme: () => { ca?: string | undefined; caRoot?: string | undefined; email?: string | undefined };
  /** Returns the hosts of previews that may use a wildcard certificate. */
  previewHosts: () => readonly string[];
  hasWildcardCertificate: WildcardCertificateLoader['has'];
  reload: () => void;
  logger: Pick<Logger, 'warn' | 'error'>;
}): Promise<OrderGate> {
  const { paths, arrivalId, storage, acme, reload, logger } = deps;
  const attempts = await openStateFile(join(paths.state, 'certificate-orders.json'), {
    schema: z.array(attemptSchema),
    empty: [],
    loss: logStateLoss(logger, 'failed certificate orders are retried without a delay'),
  });
  let hosts: HttpsHosts = { ordered: [], withFiles: [], others: [] };
  /** The hosts that the last configuration does not manage, and the certificates that they use instead. */
  let loaded: { skipped: string[] } & Omit<Survey, 'missing'> = {
    skipped: [],
    shared: [],
    fromPeer: new Map(),
  };

  /** The last `loaded` whose hosts were all found to have their own certificates. */
  let settled: typeof loaded | undefined;

  const currentSettings = (): string => JSON.stringify([acme().ca, acme().caRoot, acme().email]);

  /** Records the orders that have failed, and removes the attempts that no longer apply. */
  async function updateAttempts(stored: ReadonlySet<string>): Promise<void> {
    const hasOrder = attempts.value().some(({ error }) => error === undefined);
    const log = parseOrderLog((hasOrder && (await readIfExists(join(paths.run, ORDER_LOG_FILE)))) || '');
    const next = attempts.value().flatMap((attempt) => {
      const { host, settings, startedAt } = attempt;
      // The clock may have been set back.
      const age = Math.abs(Date.now() - startedAt);
      const isObsolete = settings !== currentSettings() || age > ATTEMPT_RETENTION_MS;
      if (isObsolete || stored.has(certificateDirectoryOf(host))) return [];
      if (attempt.error !== undefined) return [attempt];
      const timeout = age > ORDER_TIMEOUT_MS ? 'The order did not finish within 10 minutes.' : undefined;
      const error = findOrderError(log, host, startedAt) ?? timeout;
      if (error === undefined) return [attempt];
      logger.warn(`Cannot obtain a certificate for ${host}: ${error}`);
      return [{ ...attempt, error }];
    });
    if (!isDeepStrictEqual(next, attempts.value())) await logFailedWrite(logger, attempts.set(next));
  }

  /** Returns the peer's certificates that are newer than Caddy's, and the directory names that need no order. */
  async function readStorage(ordered: readonly string[]) {
    const issuer = wildcardIssuerOf(acme().ca);
    const directories = await storage.acmeDirectories();
    const ofPeer = new Set(directories.flatMap((each) => (each.issuer === issuer ? each.host : [])));
    const stored = new Set(directories.flatMap((each) => (isPeerIssuer(each.issuer) ? [] : each.host)));
    const fromPeer = new Map<string, NewestCertificate>();
    for (const host of ordered) {
      const directory = certificateDirectoryOf(host);
      if (!ofPeer.has(directory) && !loaded.fromPeer.has(host)) continue;
      // The files are missing while a renewal replaces them, and until the first order at a new CA.
      const newest = (await findNewestCertificate(storage, host, issuer)) ?? loaded.fromPeer.get(host);
      if (newest?.orderedBy !== 'peer') continue;
      fromPeer.set(host, newest);
      if (ofPeer.has(directory) && !isOverdue(newest)) stored.add(directory);
      else stored.delete(directory);
    }
    return { stored, fromPeer };
  }

  /** Sorts the hosts for which Caddy has no certificate by the one that they use instead. */
  async function survey({ ordered, withFiles }: HttpsHosts): Promise<Survey> {
    const shared: string[] = [];
    const missing: HostWithoutCertificate[] = [];
    // Without the storage, a host that has a certificate would lose it.
    if (ordered.length === 0 || !(await storage.isAccessible()))
      return { shared, fromPeer: new Map(), missing };
    const { stored, fromPeer } = await readStorage(ordered);
    await updateAttempts(stored);
    const previewHosts = new Set(deps.previewHosts());
    // Caddy could select another site's file if that is a certificate for the same wildcard.
    const ambiguous = new Set(withFiles.map(wildcardFor));
    for (const host of ordered.filter((each) => !stored.has(certificateDirectoryOf(each)))) {
      const mayShare = previewHosts.has(host) && !fromPeer.has(host) && !ambiguous.has(wildcardFor(host));
      const wildcard = mayShare ? wildcardFor(host) : undefined;
      if (wildcard !== undefined && (await deps.hasWildcardCertificate(wildcard))) shared.push(host);
      else missing.push({ host, wildcard, attempt: attempts.value().find((each) => each.host === host) });
    }
    return { shared, fromPeer, missing };
  }

  const previewWildcards = (): string[] => [...new Set(loaded.shared.map(wildcardFor))];

  return {
    arrivalId,
    previewWildcards,
    restrict: async (config, { tlsServers, run }) => {
      const next = httpsHostsOf(config, tlsServers, acme().ca);
      const { shared, fromPeer, missing } = await survey(next).catch((thrown: unknown): Survey => {
        logger.error(`Caddy orders certificates without waiting for DNS: ${asCoveyError(thrown).message}`);
        const stillServed = [...loaded.fromPeer].filter(([host]) => next.ordered.includes(host));
        return { shared: [], fromPeer: new Map(stillServed), missing: [] };
      });
      const ordering = new Set(missing.filter(isOrdering).map(({ host }) => host));
      const unmanaged = new Set([...shared, ...fromPeer.keys(), ...missing.map(({ host }) => host)]);
      const skipped = [...unmanaged].filter((host) => !ordering.has(host));
      hosts = next;
      loaded = { skipped, shared, fromPeer };
      // Caddy would stop managing the other apps' hosts under a wildcard that is loaded for a preview.
      const wildcards = previewWildcards();
      const forced = [...next.ordered, ...next.others].filter(
        (host) => wildcards.includes(wildcardFor(host)) || fromPeer.has(host),
      );
      const pairs = Array.from(fromPeer.values(), ({ certificate, key }) => ({ certificate, key }));
      const managed = withLoadedCertificates(withManagedHosts(config, { skipped, forced }), pairs);
      const restricted = withArrivalRoute(managed, arrivalId);
      return next.ordered.length === 0 ? restricted : withOrderLog(restricted, `${run}/${ORDER_LOG_FILE}`);
    },
    refresh: async () => {
      const before = loaded;
      if (before === settled && ![...before.fromPeer.values()].some(isOverdue)) return [];
      const { shared, fromPeer, missing } = await survey(hosts);
      const unmanaged = new Set([...shared, ...missing.map(({ host }) => host)]);
      const hasNewCertificate = before.skipped.some((host) => !unmanaged.has(host) && !fromPeer.has(host));
      const isCurrent = isDeepStrictEqual([shared, fromPeer], [before.shared, before.fromPeer]);
      if (hasNewCertificate || !isCurrent) reload();
      else if (unmanaged.size === 0) settled = before;
      return missing;
    },
    start: async (started) => {
      if (started.length === 0) return;
      const others = attempts.value().filter(({ host }) => !started.some((each) => each.host === host));
      const added = started.map((each) => ({ ...each, settings: currentSettings(), startedAt: Date.now() }));
      await logFailedWrite(logger, attempts.set([...others, ...added]));
      reload();
    },
  };
}

export const isOrdering = ({ attempt }: HostWithoutCertificate): boolean =>
  attempt !== undefined && attempt.error === undefined;

/** The file in the socket directory to which Caddy writes the errors of its orders. */
const ORDER_LOG_FILE = 'certificate-orders.log';

const MAX_ERROR_LENGTH = 1_000;

/** `ts` is in Unix seconds. */
const entrySchema = z.object({
  ts: z.number(),
  msg: z.string(),
  identifier: z.string().optional(),
  error: z.string(),
});

type OrderLogEntry = z.output<typeof entrySchema>;

/** Skips other lines, such as one that Caddy is still writing. */
const parseOrderLog = (text: string): OrderLogEntry[] =>
  text.split('\n').flatMap((line) => readJson(line, entrySchema) ?? []);

/**
 * Returns the CA's error if all issuers have failed for a host since a time. Returns undefined if
 * the order is still running. An order that a reload interrupted starts again, so it has not failed.
 * @param since in Unix milliseconds
 */
function findOrderError(log: readonly OrderLogEntry[], host: string, since: number): string | undefined {
  const recent = log.filter(({ ts, error }) => ts * 1_000 >= since && !error.includes('context canceled'));
  const last = recent.find(({ msg, error }) => msg === 'will retry' && error.startsWith(`[${host}]`));
  if (last === undefined) return undefined;
  // That entry has only the error of the fallback issuer, if there is one.
  const { error } = recent.find(({ identifier }) => identifier === host) ?? last;
  return error.slice(0, MAX_ERROR_LENGTH);
}

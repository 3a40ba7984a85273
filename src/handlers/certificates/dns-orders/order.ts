import { join } from 'node:path';
import { isHostAllowed } from '../../../app/tenant/hosts.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { Config } from '../../../config/schema.ts';
import type { CopyCertificatesFromNode } from '../../../engine/actions/routes.ts';
import { MINUTE_MS } from '../../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences, singleLine } from '../../../lib/output-block.ts';
import { certificateDirectoryOf } from '../../../proxy/certificates/names.ts';
import { DEFAULT_RENEWAL_RATIO } from '../../../proxy/certificates/newest.ts';
import type { CaddyStorage } from '../../../proxy/certificates/storage.ts';
import { DEFAULT_ACME_DIRECTORY, wildcardIssuerOf } from '../../../proxy/certificates/wildcards.ts';
import { type KeyPair, parseLeafCertificate } from '../../../proxy/certificates/x509.ts';
import { isWildcardHost } from '../../../render/wildcards.ts';
import { assertCaddyStorageMounted } from '../fetch.ts';
import { orderWithLego, parseRateLimit } from './lego.ts';
import { findNameServers, waitForTextRecord } from './propagation.ts';
import type { DnsOrderSite } from './sites.ts';
import {
  type DnsOrderFailure,
  type DnsOrderState,
  dnsOrderKey,
  duplicateLimitEnd,
  earliestOrderTime,
  ORDER_TIMEOUT_MS,
  parseDnsOrderState,
  withAttempt,
  withIssuedCertificate,
  withOrderFailure,
} from './state.ts';
import { challengeNameOf } from './zones.ts';

export interface DnsOrderDeps extends Pick<ClusterContext, 'logger' | 'kv'> {
  config: Pick<Config, 'node' | 'state' | 'acme'>;
  storage: Pick<CaddyStorage, 'isAccessible' | 'certificate' | 'store'>;
  fetchCertificates: CopyCertificatesFromNode;
  /** Returns the domains that a tenant may use now. */
  tenantDomains(tenant: string, signal: AbortSignal): Promise<readonly string[]>;
  /** Reloads Caddy's configuration, so that it serves the stored certificates. */
  reload(): void;
  now(): number;
  /** Replaces lego in tests. */
  order?: typeof orderWithLego;
}

/** Limits each of the last steps of an interrupted order, which delay the peer's shutdown. */
const CLEANUP_TIMEOUT_MS = 5_000;
const MAX_DETAIL_LENGTH = 1_000;
const MAX_LEFTOVER_CHALLENGES = 10;

/** One attempt to obtain a certificate. */
interface Attempt {
  readonly site: DnsOrderSite;
  state: DnsOrderState;
  /** The modify index of the state's key. */
  index: number;
  /** The cause to report if the current step fails. */
  cause: DnsOrderFailure['cause'];
}

/**
 * Makes sure that this node has a certificate for the site that needs no renewal, unless a backoff
 * applies. A failed order is recorded in Consul and does not throw.
 * @returns when to call it again, in Unix milliseconds
 */
export async function ensureDnsCertificate(
  deps: DnsOrderDeps,
  site: DnsOrderSite,
  signal: AbortSignal,
): Promise<number> {
  const { now } = deps;
  const { node, acme } = deps.config;
  const attempt = await loadAttempt(deps, site, signal);
  const { state } = attempt;
  if ((await storedRenewalTime(deps, site)) <= now()) await copyFromOrderingNode(deps, attempt, signal);
  const renewAt = await storedRenewalTime(deps, site);
  if (renewAt > now()) {
    await clearLeftovers(deps, attempt, signal);
    return renewAt;
  }
  const settings = [
    site.zone.version,
    wildcardIssuerOf(acme.ca),
    acme.caRoot,
    acme.email,
    acme.nameServers,
    site.owner,
  ].join(' ');
  const earliest = earliestOrderTime(state, node, settings);
  if (earliest > now()) return earliest;
  await saveState(deps, attempt, withAttempt(state, node, settings, now()), signal);
  const result = await runOrder(deps, attempt, signal).catch((thrown: unknown) =>
    signal.aborted
      ? { ...attempt.state, isOrdering: false, attempts: state.attempts, retryAt: now() + MINUTE_MS }
      : failedState(deps, attempt, asCoveyError(thrown)),
  );
  const cleanupSignal = () => (signal.aborted ? AbortSignal.timeout(CLEANUP_TIMEOUT_MS) : signal);
  const challenges = await removeChallenges(deps, attempt, cleanupSignal());
  await saveState(deps, attempt, { ...result, challenges }, cleanupSignal());
  return result.retryAt;
}

/** Clears the failure and the TXT records of earlier attempts, for a host that no longer needs an order. */
export async function abandonDnsOrder(
  deps: DnsOrderDeps,
  site: DnsOrderSite,
  signal: AbortSignal,
): Promise<void> {
  await clearLeftovers(deps, await loadAttempt(deps, site, signal), signal);
}

async function loadAttempt({ kv }: DnsOrderDeps, site: DnsOrderSite, signal: AbortSignal): Promise<Attempt> {
  const entry = await kv.get(dnsOrderKey(site.host), { signal, consistent: true });
  return { site, state: parseDnsOrderState(entry), index: entry?.modifyIndex ?? 0, cause: 'order' };
}

async function saveState(
  { kv }: DnsOrderDeps,
  attempt: Attempt,
  state: DnsOrderState,
  signal: AbortSignal,
): Promise<void> {
  const key = dnsOrderKey(attempt.site.host);
  const index = await kv.cas(key, JSON.stringify(state), attempt.index, signal);
  if (index === undefined)
    throw new CoveyError('failed', `Another node or user has changed the Consul key ${key}.`);
  attempt.state = state;
  attempt.index = index;
}

/** Both times are 0 if the pair is missing or invalid. */
function validityOf(pair: KeyPair | undefined): { renewAt: number; expiresAt: number } {
  const leaf = pair && parseLeafCertificate(pair);
  const expiresAt = leaf?.validToDate.getTime() ?? 0;
  const lifetime = expiresAt - (leaf?.validFromDate.getTime() ?? 0);
  return { renewAt: Math.round(expiresAt - lifetime * DEFAULT_RENEWAL_RATIO), expiresAt };
}

async function storedRenewalTime({ storage, config }: DnsOrderDeps, { host }: DnsOrderSite): Promise<number> {
  return validityOf(await storage.certificate(wildcardIssuerOf(config.acme.ca), host)).renewAt;
}

/** Avoids an order if another node has the certificate, for example for a shared host. */
async function copyFromOrderingNode(
  { config, fetchCertificates, reload, logger, now }: DnsOrderDeps,
  { site: { app, host }, state }: Attempt,
  signal: AbortSignal,
): Promise<void> {
  const last = state.issued.at(-1);
  if (last === undefined || last.node === config.node || last.renewAt <= now()) return;
  try {
    const copies = await fetchCertificates(last.node, [host], signal);
    if (copies.some(({ outcome }) => outcome === 'kept')) reload();
  } catch (thrown) {
    signal.throwIfAborted();
    logger.warn(
      { app },
      `Cannot copy the certificate of ${host} from ${last.node}: ${asCoveyError(thrown).message}`,
    );
  }
}

/** Clears the failure and the TXT records of an earlier attempt. Its backoff stays in effect. */
async function clearLeftovers(deps: DnsOrderDeps, attempt: Attempt, signal: AbortSignal): Promise<void> {
  const { state } = attempt;
  const isOrderingElsewhere = state.isOrdering && state.node !== deps.config.node;
  if (isOrderingElsewhere && deps.now() < state.attemptAt + ORDER_TIMEOUT_MS) return;
  const challenges = await removeChallenges(deps, attempt, signal);
  if (state.isOrdering || state.failure || challenges.length < state.challenges.length)
    await saveState(deps, attempt, { ...state, isOrdering: false, failure: undefined, challenges }, signal);
}

/** Orders and stores the certificate, and returns the resulting state. */
async function runOrder(deps: DnsOrderDeps, attempt: Attempt, signal: AbortSignal): Promise<DnsOrderState> {
  const { config, storage, logger, now } = deps;
  const { app, host, owner } = attempt.site;
  const issuer = wildcardIssuerOf(config.acme.ca);
  // The deploy has checked this too, but an admin may have withdrawn the domain since.
  if (owner !== undefined && !isHostAllowed(host, await deps.tenantDomains(owner, signal))) {
    attempt.cause = 'not-allowed';
    throw new CoveyError('denied', `${host} is not an allowed domain of the tenant ${owner}.`);
  }
  const limitEnd = duplicateLimitEnd(attempt.state, issuer);
  if (limitEnd > now()) {
    const detail = `The last ${attempt.state.issued.length} certificates were lost within a week. Check Caddy's storage on ${config.node}.`;
    return withOrderFailure(attempt.state, { cause: 'rate-limit', detail }, now(), limitEnd);
  }
  await assertCaddyStorageMounted(storage);
  await assertNoParentWildcard(attempt, signal);
  const pair = await requestCertificate(deps, attempt, signal);
  const validity = validityOf(pair);
  const before = attempt.state;
  const issued = withIssuedCertificate(before, { node: config.node, issuer, at: now(), ...validity });
  // The CA counts the certificate even if this node cannot store it.
  attempt.state = { ...before, issued: issued.issued };
  const metadata = JSON.stringify({ sans: [host] });
  await storage.store({ ...pair, issuer, host: certificateDirectoryOf(host), metadata });
  deps.reload();
  if ((await storedRenewalTime(deps, attempt.site)) <= now())
    throw new CoveyError(
      'failed',
      'The new certificate is already due for renewal, or expires before the old one.',
      {
        hint: `Check the clock of ${config.node}, and the lifetime of the CA's certificates.`,
      },
    );
  logger.info({ app, host }, 'Obtained a certificate with a DNS challenge');
  return issued;
}

/** Prevents a challenge that would make the app's hosts unresolvable. */
async function assertNoParentWildcard(attempt: Attempt, signal: AbortSignal): Promise<void> {
  const { host, zone } = attempt.site;
  attempt.cause = 'provider';
  const parent = await zone.findParentWildcard(host, signal);
  if (parent === undefined) return;
  attempt.cause = 'parent-wildcard';
  const records = isWildcardHost(host)
    ? `DNS records for both ${host} and ${host.slice(2)}`
    : `a DNS record for ${host} with the same address`;
  throw new CoveyError(
    'refused',
    `${host} resolves only through ${parent}, and would stop resolving during the challenge.`,
    {
      hint: `Add ${records}, then run \`covey domain certificates --retry\`.`,
    },
  );
}

async function requestCertificate(
  deps: DnsOrderDeps,
  attempt: Attempt,
  signal: AbortSignal,
): Promise<KeyPair> {
  const { order = orderWithLego } = deps;
  const { acme, state } = deps.config;
  const { host, zone } = attempt.site;
  const name = challengeNameOf(host);
  attempt.cause = 'propagation';
  const servers = acme.nameServers.length > 0 ? acme.nameServers : await findNameServers(zone);
  attempt.cause = 'order';
  const present = async (value: string, until: AbortSignal): Promise<void> => {
    // The write comes first. It needs a Consul majority, and lets a later attempt remove the record.
    const challenges = [...new Set([...attempt.state.challenges, value])].slice(-MAX_LEFTOVER_CHALLENGES);
    await saveState(deps, attempt, { ...attempt.state, challenges }, until);
    attempt.cause = 'provider';
    await zone.addText(name, value, until);
    attempt.cause = 'propagation';
    await waitForTextRecord({ name, value, servers }, until);
    attempt.cause = 'order';
  };
  return await order(
    {
      host,
      path: join(state, 'lego'),
      ca: acme.ca ?? DEFAULT_ACME_DIRECTORY,
      caRoot: acme.caRoot,
      // lego requires an address. RFC 2142 defines this one for every zone.
      email: acme.email ?? `hostmaster@${zone.name}`,
      nameServers: servers,
      present,
    },
    signal,
  );
}

function failedState(
  { logger, now }: DnsOrderDeps,
  { site, state, cause }: Attempt,
  { message, hint }: CoveyError,
): DnsOrderState {
  const detail = singleLine(joinSentences(hint ? [message, hint] : [message]), {
    maxLength: MAX_DETAIL_LENGTH,
  });
  logger.warn({ app: site.app }, `Cannot obtain a certificate for ${site.host}: ${detail}`);
  const limit = parseRateLimit(message);
  return withOrderFailure(state, { cause: limit ? 'rate-limit' : cause, detail }, now(), limit?.retryAfter);
}

/** Removes the recorded TXT values from the zone, and returns those that remain. */
async function removeChallenges(
  { logger }: DnsOrderDeps,
  { site, state: { challenges } }: Attempt,
  signal: AbortSignal,
): Promise<string[]> {
  const name = challengeNameOf(site.host);
  for (const [index, value] of challenges.entries()) {
    try {
      await site.zone.removeText(name, value, signal);
    } catch (thrown) {
      logger.warn(
        { app: site.app },
        `Cannot remove the TXT record ${name}, will retry: ${asCoveyError(thrown).message}`,
      );
      return challenges.slice(index);
    }
  }
  return [];
}

import { parseDeployDate } from '../../app/record.ts';
import { type ClusterView, type RecordedApp, recordedAppsIn } from '../../cluster/view.ts';
import { DAY_MS, MINUTE_MS } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { probeHostOf } from '../../render/wildcards.ts';
import type { ServedCertificateValidity } from './served.ts';
import { type TlsHost, tlsHostsOf } from './tls-hosts.ts';

/** Time for a CA to issue the first certificate of a site. */
const MISSING_GRACE_MS = 5 * MINUTE_MS;
/** Caddy checks for due renewals every 10 minutes, and the node may have been off. */
const SHORT_LIVED_GRACE_MS = 15 * MINUTE_MS;
/** Certificates of Caddy's internal CA are valid for 12 hours. */
const SHORT_LIFETIME_MS = 2 * DAY_MS;
const LONGEST_WARNING_MS = 14 * DAY_MS;
const HEALTHY_RECHECK_MS = 10 * MINUTE_MS;

export interface SiteCertificateState {
  app: string;
  host: string;
  /** In unix milliseconds; 0 if Caddy has no certificate for the host. */
  expiresAt: number;
  /** The certificate is missing or its renewal is overdue, and the grace period has passed. */
  isFaulty: boolean;
}

interface Probe extends SiteCertificateState {
  checkedAt: number;
  /** When the certificate was first found missing or overdue. */
  badSince: number | undefined;
}

/** Checks the certificates of the HTTPS sites of the apps whose master this node is. */
export function createSiteCertificateMonitor(deps: {
  node: string;
  probe: (host: string, signal: AbortSignal) => Promise<ServedCertificateValidity | null>;
  logger: Pick<Logger, 'debug'>;
  now?: () => number;
}): (view: ClusterView, signal: AbortSignal) => Promise<SiteCertificateState[]> {
  const { node, probe, logger, now = Date.now } = deps;
  let probes = new Map<string, Probe>();
  let isFirstScan = true;

  async function check(app: RecordedApp, site: TlsHost, last: Probe | undefined, signal: AbortSignal) {
    const at = now();
    if (last && last.badSince === undefined && Math.abs(at - last.checkedAt) < HEALTHY_RECHECK_MS)
      return last;
    const validity = await probe(probeHostOf(site.host), signal);
    const grace = graceIfBad(validity, site.renewalRatio, at);
    // A restart of the peer must not hide a certificate that has been missing since the deploy.
    const deployedAt = isFirstScan && validity === null ? parseDeployDate(app.record.deploy_date) : null;
    const since = last?.badSince ?? deployedAt ?? at;
    return {
      app: app.name,
      host: site.host,
      expiresAt: validity?.expiresAt ?? 0,
      isFaulty: grace !== undefined && at - since >= grace,
      checkedAt: at,
      badSince: grace === undefined ? undefined : since,
    };
  }

  return async (view, signal) => {
    const next = new Map<string, Probe>();
    for (const app of recordedAppsIn(view).filter(({ record }) => record.master === node)) {
      for (const site of tlsHostsOf(app.record).filter(({ isOnDemand }) => !isOnDemand)) {
        const key = `${app.name} ${site.host}`;
        const last = probes.get(key);
        const result = await check(app, site, last, signal).catch((thrown: unknown) => {
          signal.throwIfAborted();
          // A Caddy that is down is reported by the node's own checks.
          logger.debug({ app: app.name }, asCoveyError(thrown).message);
          return last;
        });
        if (result) next.set(key, result);
      }
    }
    probes = next;
    isFirstScan = false;
    return [...next.values()].map(({ app, host, expiresAt, isFaulty }) => ({
      app,
      host,
      expiresAt,
      isFaulty,
    }));
  };
}

/**
 * Returns how long a missing or overdue certificate is tolerated, or undefined if it is neither. A
 * certificate is overdue once half of its renewal window has passed.
 */
function graceIfBad(
  validity: ServedCertificateValidity | null,
  renewalRatio: number,
  now: number,
): number | undefined {
  if (validity === null) return MISSING_GRACE_MS;
  const lifetime = validity.expiresAt - validity.issuedAt;
  if (validity.expiresAt - now > Math.min((lifetime * renewalRatio) / 2, LONGEST_WARNING_MS))
    return undefined;
  return lifetime <= SHORT_LIFETIME_MS ? SHORT_LIVED_GRACE_MS : 0;
}

import { WILDCARD_ORDER_PREFIX } from '../../../app/keys.ts';
import type { ViewedApp } from '../../../cluster/view.ts';
import type { Config } from '../../../config/schema.ts';
import { HOUR_MS, MINUTE_MS } from '../../../lib/durations.ts';
import type { BackoffRange } from '../../../lib/retry.ts';
import { createWatched, type Watched } from '../../../lib/watched.ts';
import type { CaddyStorage } from '../../../proxy/certificates/storage.ts';
import { wildcardIssuerOf } from '../../../proxy/certificates/wildcards.ts';
import { isWildcardHost } from '../../../render/wildcards.ts';
import type { JobKind, ScheduledJob } from '../../job.ts';
import type { MissingCertificates } from '../orders/orders.ts';
import { chooseOrderer } from './exact-hosts.ts';
import { abandonDnsOrder, type DnsOrderDeps, ensureDnsCertificate } from './order.ts';
import { type DnsOrderSite, dnsOrderSitesOf } from './sites.ts';
import {
  CA_LIMIT_PERIOD_MS,
  type DnsOrderState,
  dnsOrderKey,
  hostOfDnsOrderKey,
  parseDnsOrderState,
} from './state.ts';
import { type ChallengeZone, challengeNameOf, challengeZoneOf } from './zones.ts';

/** Detects a certificate that was deleted from the storage, and a change of the clock. */
const RECHECK_MS = 10 * MINUTE_MS;

/** Applies if Consul or the storage fails. Orders have their own backoff, in Consul. */
const JOB_RETRY: BackoffRange = { first: 5_000, longest: 5 * MINUTE_MS };

interface StoredState {
  state: DnsOrderState;
  /** The modify index of the key, or 0 if it does not exist. */
  index: number;
}

export type DnsOrder = DnsOrderSite & StoredState;

/**
 * Obtains and renews certificates with the DNS-01 challenge, for the apps whose master this node is:
 * those of wildcards, and those of exact hosts that the CA cannot reach.
 */
export interface DnsOrders {
  jobKind: JobKind;
  /** Returns the wildcards of all nodes and the hosts that had an order, each with its cached state. */
  orders(view: { apps: readonly ViewedApp[] }): DnsOrder[];
  /** Returns when a node last obtained a certificate for a host, or undefined if none has. */
  issuedAt(host: string): number | undefined;
  /** Whether this node can order a host's certificate, and the last attempt has not failed. */
  isAvailable(host: string): boolean;
  /** Keeps the cached states current, until the signal aborts. */
  watch(signal: AbortSignal): Promise<void>;
}

export function createDnsOrders(
  deps: Omit<DnsOrderDeps, 'config'> & {
    config: Pick<Config, 'node' | 'state'>;
    acme: Watched<Config['acme']>;
    storage: Pick<CaddyStorage, 'certificatesNamed'>;
    missing: Pick<Watched<MissingCertificates>, 'get' | 'subscribe'>;
    zones: Pick<Watched<readonly ChallengeZone[]>, 'get' | 'subscribe'>;
    internalCa: boolean;
  },
): DnsOrders {
  const { config, acme, kv, storage, zones, missing, internalCa, now } = deps;
  let states = new Map<string, StoredState>();
  /** The next check of each site. It applies only while `inputs` stays the same. */
  const checks = new Map<string, { inputs: string; due: number }>();
  let ownSites = new Map<string, DnsOrderSite>();
  /** The exact hosts whose stored certificates are the peer's responsibility. */
  let scan = { inputs: '', due: 0, hosts: new Set<string>() };
  const changed = createWatched<void>(undefined);
  acme.subscribe(() => changed.set());
  zones.subscribe(() => changed.set());
  missing.subscribe(() => changed.set());

  const sitesOf = (view: { apps: readonly ViewedApp[] }) => dnsOrderSitesOf(view, zones.get(), internalCa);
  const hasOrders = ({ host }: DnsOrderSite): boolean => isWildcardHost(host) || states.has(host);
  const withState = (site: DnsOrderSite): DnsOrder => ({
    ...site,
    ...(states.get(site.host) ?? { state: parseDnsOrderState(undefined), index: 0 }),
  });

  const ordererOf = async (site: DnsOrderSite) =>
    isWildcardHost(site.host)
      ? 'peer'
      : await chooseOrderer(
          { storage, issuer: wildcardIssuerOf(acme.get().ca), missing: missing.get(), now: now() },
          site,
        );

  function orderJob(order: DnsOrder): ScheduledJob {
    const { app, host, zone, index } = order;
    const inputs = JSON.stringify([app, zone.version, index, acme.get(), missing.get().get(host)]);
    const check = checks.get(host);
    return {
      key: host,
      subject: { app },
      waitsForLock: false,
      due: check?.inputs === inputs && check.due <= now() + RECHECK_MS ? check.due : 0,
      retry: JOB_RETRY,
      run: async (signal) => {
        // An order uses the same settings from start to finish.
        const current = { ...deps, config: { ...config, acme: acme.get() } };
        const orderer = await ordererOf(order);
        if (orderer === 'caddy') await abandonDnsOrder(current, order, signal);
        const next = orderer === 'peer' ? await ensureDnsCertificate(current, order, signal) : Infinity;
        checks.set(host, { inputs, due: Math.min(next, now() + RECHECK_MS) });
        return 'done';
      },
    };
  }

  /**
   * Finds the hosts whose certificates Caddy fails to renew, or whose state Consul lacks. With a job for
   * each host, the scheduler would list all jobs as often as there are hosts.
   */
  function scanJob(sites: readonly DnsOrderSite[]): ScheduledJob {
    const inputs = JSON.stringify([zones.get().map(({ version }) => version), acme.get()]);
    return {
      key: 'stored certificates',
      subject: {},
      due: scan.inputs === inputs && scan.due <= now() + RECHECK_MS ? scan.due : 0,
      retry: JOB_RETRY,
      run: async () => {
        const hosts = new Set<string>();
        for (const site of sites) if ((await ordererOf(site)) === 'peer') hosts.add(site.host);
        scan = { inputs, due: now() + RECHECK_MS, hosts };
        return 'done';
      },
    };
  }

  /** Removes the state of a site that is no longer in use, once the CA's limits have passed. */
  function removalJob(host: string, { state, index }: StoredState): ScheduledJob {
    return {
      key: `remove ${host}`,
      subject: {},
      due: Math.max(state.attemptAt + CA_LIMIT_PERIOD_MS, state.issued.at(-1)?.expiresAt ?? 0),
      retry: { first: MINUTE_MS, longest: HOUR_MS },
      runsToCompletion: true,
      run: async (signal) => {
        // Every node has this job. Only the one that removes the key changes the zone.
        const isRemoved = await kv.remove(dnsOrderKey(host), index, signal);
        const zone = isRemoved ? challengeZoneOf(host, zones.get()) : undefined;
        for (const value of state.challenges) await zone?.removeText(challengeNameOf(host), value, signal);
        return 'later'; // The job is listed until the watch reports the removal.
      },
    };
  }

  return {
    orders: (view) => sitesOf(view).filter(hasOrders).map(withState),
    isAvailable: (host) => ownSites.has(host) && states.get(host)?.state.failure === undefined,
    issuedAt: (host) => states.get(host)?.state.issued.at(-1)?.at,
    jobKind: {
      name: 'DNS challenge',
      hasOwnProblem: true,
      failure: 'Cannot check the certificate of a DNS challenge',
      // Orders share lego's directory.
      concurrency: 1,
      changes: changed.changes,
      jobs: (view) => {
        const all = sitesOf(view);
        ownSites = new Map(
          all.filter(({ master }) => master === config.node).map((each) => [each.host, each]),
        );
        for (const host of checks.keys()) if (!ownSites.has(host)) checks.delete(host);
        const own = [...ownSites.values()];
        const active = own.filter(
          (site) =>
            hasOrders(site) || scan.hosts.has(site.host) || missing.get().get(site.host) === 'unreachable',
        );
        const withoutOrders = own.filter((site) => !hasOrders(site));
        const used = new Set(all.map(({ host }) => host));
        const unused = [...states].filter(([host]) => !used.has(host));
        return [
          ...active.map(withState).map(orderJob),
          ...(withoutOrders.length > 0 ? [scanJob(withoutOrders)] : []),
          ...unused.map(([host, stored]) => removalJob(host, stored)),
        ];
      },
    },
    watch: async (signal) => {
      for await (const { entries } of kv.watch(WILDCARD_ORDER_PREFIX, signal)) {
        states = new Map(
          entries.map((entry) => [
            hostOfDnsOrderKey(entry.key),
            { state: parseDnsOrderState(entry), index: entry.modifyIndex },
          ]),
        );
        changed.set();
      }
    },
  };
}

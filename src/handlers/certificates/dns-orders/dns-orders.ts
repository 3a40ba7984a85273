import { WILDCARD_ORDER_PREFIX } from '../../../app/keys.ts';
import type { ViewedApp } from '../../../cluster/view.ts';
import type { Config } from '../../../config/schema.ts';
import { HOUR_MS, MINUTE_MS } from '../../../lib/durations.ts';
import type { BackoffRange } from '../../../lib/retry.ts';
import { createWatched, type Watched } from '../../../lib/watched.ts';
import type { JobKind, ScheduledJob } from '../../job.ts';
import { type DnsOrderDeps, ensureDnsCertificate } from './order.ts';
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

/** Obtains and renews the wildcard certificates of the apps whose master this node is. */
export interface DnsOrders {
  jobKind: JobKind;
  /** Returns the wildcards of all nodes, each with the cached state of its orders. */
  orders(view: { apps: readonly ViewedApp[] }): DnsOrder[];
  /** Returns when a node last obtained a certificate for a host, or undefined if none has. */
  issuedAt(host: string): number | undefined;
  /** Keeps the cached states current, until the signal aborts. */
  watch(signal: AbortSignal): Promise<void>;
}

export function createDnsOrders(
  deps: Omit<DnsOrderDeps, 'config'> & {
    config: Pick<Config, 'node' | 'state'>;
    acme: Watched<Config['acme']>;
    zones: Pick<Watched<readonly ChallengeZone[]>, 'get' | 'subscribe'>;
    internalCa: boolean;
  },
): DnsOrders {
  const { config, acme, kv, zones, internalCa, now } = deps;
  let states = new Map<string, StoredState>();
  /** The next check of each wildcard. It applies only while `inputs` stays the same. */
  const checks = new Map<string, { inputs: string; due: number }>();
  const changed = createWatched<void>(undefined);
  acme.subscribe(() => changed.set());
  zones.subscribe(() => changed.set());

  const orders: DnsOrders['orders'] = (view) =>
    dnsOrderSitesOf(view, zones.get(), internalCa).map((site) => ({
      ...site,
      ...(states.get(site.host) ?? { state: parseDnsOrderState(undefined), index: 0 }),
    }));

  function orderJob(order: DnsOrder): ScheduledJob {
    const { app, host, zone, index } = order;
    const inputs = JSON.stringify([app, zone.version, index, acme.get()]);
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
        const next = await ensureDnsCertificate(current, order, signal);
        checks.set(host, { inputs, due: Math.min(next, now() + RECHECK_MS) });
        return 'done';
      },
    };
  }

  /** Removes the state of a wildcard that is no longer in use, once the CA's limits have passed. */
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
    orders,
    issuedAt: (host) => states.get(host)?.state.issued.at(-1)?.at,
    jobKind: {
      failure: 'Cannot check the wildcard certificate',
      // Orders share lego's directory.
      concurrency: 1,
      changes: changed.changes,
      jobs: (view) => {
        const all = orders(view);
        const own = new Map(
          all.filter(({ master }) => master === config.node).map((each) => [each.host, each]),
        );
        for (const host of checks.keys()) if (!own.has(host)) checks.delete(host);
        const unused = [...states].filter(([host]) => !all.some((each) => each.host === host));
        return [
          ...Array.from(own.values(), orderJob),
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

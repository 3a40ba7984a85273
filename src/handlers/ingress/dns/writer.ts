import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { DNS_STATE_PREFIX, DNS_ZONE_PREFIX } from '../../../app/keys.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { Faults } from '../../../lib/faults.ts';
import { singleLine } from '../../../lib/output-block.ts';
import { backoffDelay, pollFor } from '../../../lib/retry.ts';
import { sleep } from '../../../lib/sleep.ts';
import type { Ingress } from '../ingress.ts';
import { competeForRole, type RoleTerm } from '../role-lease.ts';
import { chooseAddresses, type NodeAddress, recordTypeOf } from './addresses.ts';
import { addUnconfirmedRemovals, withSpareAddresses } from './late-removals.ts';
import type { DnsProvider } from './providers/provider.ts';
import { nextChanges, planZone, readZoneRecords, replacementSets, type ZonePlan } from './zone-plan.ts';
import { type DnsZoneSettings, type DnsZoneState, parseDnsZoneState } from './zones.ts';

const POLL_MS = 250;
const CONSUL_TIMEOUT_MS = 2_000;
const RETRY_MS = { first: 1_000, longest: 15_000 };
/** The first checks after a change come sooner, to repair a late request of an earlier writer. */
const DRIFT_CHECK_MS = { first: 5_000, longest: 30_000 };
/** The provider may be unreachable from this node only, so another node tries next. */
const FAILURES_UNTIL_HANDOVER = 3;
const HANDOVER_MS = 2_000;
/** Additions, removals, a spare round, and the read that confirms them. */
const MAX_ROUNDS = 4;
/** The time for all nodes to check their proxies before the records are first written. */
const FIRST_REPORTS_TIMEOUT_MS = 5_000;

export interface ZoneWriterDeps extends Pick<ClusterContext, 'node' | 'logger' | 'kv'> {
  faults: Faults;
  ingress: Pick<Ingress, 'nodes' | 'refresh'>;
  openProvider(settings: DnsZoneSettings, signal: AbortSignal): Promise<DnsProvider>;
}

/** A zone's settings, with their index in Consul. */
interface WrittenZone {
  settings: DnsZoneSettings;
  index: number;
}

/** Keeps a zone's records correct whenever this node is its writer, until the signal aborts. */
export function runZoneWriter(deps: ZoneWriterDeps, zone: WrittenZone, signal: AbortSignal): Promise<void> {
  let pausedUntil = 0;
  const perform = async (term: RoleTerm): Promise<void> => {
    await writeDuringTerm(deps, zone, term);
    pausedUntil = performance.now() + HANDOVER_MS;
  };
  // A witness is not listed. It must not write, because it may be unable to probe the proxies.
  const isCandidate = (): boolean =>
    performance.now() >= pausedUntil && deps.ingress.nodes().some(({ name }) => name === deps.node);
  return competeForRole(deps, { name: `dns/${zone.settings.zone}`, isCandidate, perform }, signal);
}

interface StateStore {
  get(): DnsZoneState;
  /** Succeeds only with a Consul majority, unchanged settings, and no other writer since the last call. */
  save(change: Partial<DnsZoneState>): Promise<void>;
}

async function openState(
  { node, kv }: ZoneWriterDeps,
  { settings: { zone }, index }: WrittenZone,
  term: RoleTerm,
): Promise<StateStore> {
  const key = `${DNS_STATE_PREFIX}${zone}`;
  const deadline = (): AbortSignal => AbortSignal.any([term.signal, AbortSignal.timeout(CONSUL_TIMEOUT_MS)]);
  const entry = await kv.get(key, { consistent: true, signal: deadline() });
  let state = parseDnsZoneState(entry?.value);
  let stateIndex = entry?.modifyIndex ?? 0;
  const save: StateStore['save'] = async (change) => {
    const next = { ...state, ...change, writer: node, nonce: randomUUID() };
    const result = await kv.transaction(
      [
        { op: 'check-index', key: `${DNS_ZONE_PREFIX}${zone}`, index },
        { op: 'cas', key, value: JSON.stringify(next), index: stateIndex },
      ],
      deadline(),
    );
    if (!result.ok || term.remainingMs() <= 0)
      throw new CoveyError('conflict', `The writer or the settings of ${zone} have changed.`);
    state = next;
    stateIndex = result.indexes.get(key) ?? 0;
  };
  // From here on, the previous writer cannot start another update.
  await save({});
  return { get: () => state, save };
}

interface Target {
  addresses: NodeAddress[];
  withdrawn: string[];
}

async function writeDuringTerm(deps: ZoneWriterDeps, zone: WrittenZone, term: RoleTerm): Promise<void> {
  const { ingress, logger } = deps;
  const { signal } = term;
  const state = await openState(deps, zone, term);
  const sync = createZoneSync(deps, zone.settings, state, signal);
  const currentTarget = (): Target => ({
    addresses: withSpareAddresses(
      chooseAddresses(ingress.nodes(), state.get().published),
      state.get(),
      Date.now(),
    ),
    withdrawn: ingress.nodes().flatMap(({ name, isWithdrawn }) => (isWithdrawn ? name : [])),
  });
  /** Returns false after the timeout. */
  const waitFor = async (condition: () => boolean, timeoutMs: number): Promise<boolean> =>
    (await pollFor(() => condition() || undefined, { intervalMs: POLL_MS, timeoutMs }, signal)) ?? false;

  // A node that was partitioned a moment ago still considers all other nodes down.
  await ingress.refresh(signal);
  if (state.get().applied === '')
    await waitFor(
      () => ingress.nodes().every(({ health }) => health !== 'uncertain'),
      FIRST_REPORTS_TIMEOUT_MS,
    );

  let quietChecks = 0;
  let ownFailures = 0;
  while (!signal.aborted && ownFailures < FAILURES_UNTIL_HANDOVER) {
    try {
      const written = await sync(currentTarget);
      ownFailures = 0;
      const hasChanged = (): boolean => !isDeepStrictEqual(currentTarget(), written);
      if (await waitFor(hasChanged, backoffDelay(++quietChecks, DRIFT_CHECK_MS))) quietChecks = 0;
    } catch (thrown) {
      // A request may still be in flight, so the lease is left to expire.
      signal.throwIfAborted();
      const error = singleLine(asCoveyError(thrown).message);
      if (error !== state.get().error)
        logger.warn({ zone: zone.settings.zone }, `Cannot update the DNS records: ${error}`);
      ownFailures++;
      quietChecks = 0;
      await state.save({ failures: state.get().failures + 1, error });
      await sleep(backoffDelay(state.get().failures, RETRY_MS), signal);
    }
  }
}

interface ZoneUpdate {
  send(): Promise<unknown>;
  /** The addresses that it removes even if it arrives after a later update. */
  removed: string[];
}

/** Returns a function that changes the zone until a read matches the target, and returns that target. */
function createZoneSync(
  { openProvider, faults, logger }: ZoneWriterDeps,
  settings: DnsZoneSettings,
  state: StateStore,
  signal: AbortSignal,
): (currentTarget: () => Target) => Promise<Target> {
  /** The zone lacks this token in a new term and after an unconfirmed update, which forces an update. */
  let fence = '';

  function nextUpdate(provider: DnsProvider, plan: ZonePlan): ZoneUpdate | undefined {
    const { replaceIf } = provider;
    if (replaceIf === undefined) {
      const changes = nextChanges(plan);
      if (changes.length === 0) return undefined;
      const removals = changes.filter(({ action, type }) => action === 'remove' && type !== 'TXT');
      return { send: () => provider.change(changes, signal), removed: removals.map(({ value }) => value) };
    }
    const next = randomUUID();
    const sets = replacementSets(plan, settings.owner, { current: fence, next });
    if (sets.length === 0) return undefined;
    fence = next;
    return { send: () => replaceIf(plan.registry.current, sets, signal), removed: [] };
  }

  async function recordSuccess(
    { addresses, withdrawn }: Target,
    { blocked, stale, ttl, isTtlUnknown }: ZonePlan,
  ): Promise<void> {
    const before = state.get();
    const published = [
      ...addresses,
      ...before.published.filter(({ address }) => stale.includes(recordTypeOf(address))),
    ];
    const result = {
      ...before,
      applied: settings.version,
      published,
      withdrawn,
      blocked,
      stale,
      ttl,
      isTtlUnknown,
      failures: 0,
      error: '',
    };
    if (isDeepStrictEqual(result, before)) return;
    await state.save({ ...result, cachedUntil: cachedUntil(ttl) });
    logger.info({ zone: settings.zone, published }, 'The DNS records are up to date');
  }

  const cachedUntil = (ttl: number): number => Math.max(state.get().cachedUntil, Date.now() + ttl * 1000);

  return async (currentTarget) => {
    const provider = await openProvider(settings, signal);
    const adopt = state.get().applied === settings.version ? [] : settings.adopt;
    for (let round = 0; round < MAX_ROUNDS; round++) {
      const records = await readZoneRecords(provider, settings, signal);
      const target = currentTarget();
      const plan = planZone(settings, records, {
        addresses: target.addresses.map(({ address }) => address),
        adopt,
      });
      const update = nextUpdate(provider, plan);
      if (update === undefined) {
        await recordSuccess(target, plan);
        return target;
      }
      const { removed } = update;
      const { unconfirmed } = state.get();
      // This write must follow the read. A deposed writer could otherwise use its successor's fence.
      await state.save({
        cachedUntil: cachedUntil(plan.ttl),
        unconfirmed: addUnconfirmedRemovals(
          unconfirmed,
          { removed, remaining: target.addresses },
          Date.now(),
        ),
        withdrawn: state.get().withdrawn.filter((node) => target.withdrawn.includes(node)),
      });
      await faults.reach('run:dns-update', signal);
      await update.send();
      await faults.reach('ran:dns-update', signal);
      if (removed.length > 0) await state.save({ unconfirmed });
    }
    throw new CoveyError('failed', `The records of ${settings.zone} still differ after repeated updates.`);
  };
}

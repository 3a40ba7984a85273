import { appsOfEvent, type EventRequest, readEvent } from '../../../app/event.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { type ClaimRecord, type Claims, compareClaims } from '../../../consul/claims.ts';
import type { ConsulEvent, ConsulEvents } from '../../../consul/events.ts';
import type { Progress } from '../../../generated/covey/v1/Progress.ts';
import { asCoveyError, type ErrorCode } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { pollUntil } from '../../../lib/retry.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { DEPLOY_REQUEST_DEFAULTS } from '../../../workflows/deploy-request.ts';
import { DISRUPTIVE_STEP_ID } from '../../follow/index.ts';

export interface EventBridgeDeps extends Pick<ClusterContext, 'node' | 'logger'> {
  events: ConsulEvents;
  claims: Claims;
  cluster: Pick<RpcHandlers['Cluster'], 'Deploy' | 'Destroy' | 'Migrate'>;
  /** The delay before an event is retried after a transient error, in milliseconds. */
  retryDelayMs: number;
  signal: AbortSignal;
}

/**
 * Turns Consul events into operations. Every peer enqueues the valid events that it receives. The
 * first peer to claim an event runs it, with the event's ID as the request ID.
 */
export async function runEventBridge(deps: EventBridgeDeps): Promise<void> {
  const { events, claims, logger, signal } = deps;
  await claims.markHistoryDone(await events.list(signal), signal);
  const callbacks = {
    onError: (thrown: unknown) => logger.warn(`Cannot watch Consul events: ${asCoveyError(thrown).message}`),
    onRecover: () => logger.info('Watching Consul events again'),
  };
  const onGap = () => logger.error('Consul may have dropped events because too many arrived at once');
  await Promise.all([
    (async () => {
      for await (const event of events.watch(signal, { ...callbacks, onGap })) {
        if (parseRequest(event, logger)) await claims.enqueue(event, signal);
      }
    })(),
    (async () => {
      const dispatch = createDispatcher(deps);
      for await (const records of claims.watch(signal, callbacks)) dispatch(records);
    })(),
  ]);
}

/**
 * Returns a function that receives all claim records after each change and processes the first
 * unfinished event of each app.
 */
function createDispatcher(deps: EventBridgeDeps): (records: readonly ClaimRecord[]) => void {
  const { logger, signal } = deps;
  const running = new Set<string>();
  /**
   * The events that were being processed when the records changed. They are checked again
   * afterwards, because this peer may have lost the claim and be the only peer left.
   */
  const changed = new Set<string>();
  let latest: readonly ClaimRecord[] = [];
  const dispatch = () => {
    for (const record of firstOfEachApp(latest)) {
      if (running.has(record.id)) continue;
      running.add(record.id);
      processEvent(deps, record)
        .catch((thrown) =>
          logger.error(
            { event: record.id },
            `Cannot process a Consul event: ${asCoveyError(thrown).message}`,
          ),
        )
        .finally(() => {
          running.delete(record.id);
          if (changed.delete(record.id) && !signal.aborted) dispatch();
        });
    }
  };
  return (records) => {
    latest = records;
    for (const id of running) changed.add(id);
    dispatch();
  };
}

/**
 * Parses an event. Returns undefined if it is not meant for covey, or if it is invalid, which is
 * logged.
 */
function parseRequest(event: ConsulEvent, logger: Logger): EventRequest | undefined {
  try {
    return readEvent(event);
  } catch (thrown) {
    const { message, hint } = asCoveyError(thrown);
    logger.error({ event: event.id, why: hint }, message);
    return undefined;
  }
}

/**
 * Returns the first unfinished event of each app, so that an app's events run in order. An event
 * that has already started takes precedence over a concurrent one that arrived later.
 */
function firstOfEachApp(records: readonly ClaimRecord[]): ClaimRecord[] {
  const seen = new Set<string>();
  return records
    .filter((record) => record.state !== 'done' && record.state !== 'failed')
    .toSorted((a, b) => Number(a.state === 'queued') - Number(b.state === 'queued') || compareClaims(a, b))
    .filter((record) => {
      const apps = appsIn(record);
      const isFirst = apps.every((app) => !seen.has(app));
      for (const app of apps) seen.add(app);
      return isFirst;
    });
}

/** Returns the event's apps. If they cannot be determined, its ID gives it a queue of its own. */
function appsIn({ id, event }: ClaimRecord): string[] {
  const apps = event ? appsOfEvent(event) : [];
  return apps.length === 0 ? [id] : apps;
}

async function processEvent(
  { claims, cluster, logger, retryDelayMs, signal }: EventBridgeDeps,
  record: ClaimRecord,
): Promise<void> {
  if (!record.event) return;
  const request = parseRequest(record.event, logger);
  const claim = await claims.claim(record.id, signal);
  if (claim.state !== 'mine') return;
  if (!request) return claims.finish(record.id, 'failed', signal);
  const call = {
    signal: AbortSignal.any([signal, claim.lost]),
    caller: { name: `event ${record.id}`, role: 'operator' as const },
  };
  let tries = 0;
  const attempt = async (): Promise<boolean> => {
    tries++;
    let hasStopped = false;
    try {
      for await (const progress of startOperation(cluster, request, record.id, call)) {
        // A timeout after such a step is not retried: it would happen again, and the app would be
        // stopped a second time.
        hasStopped ||= DISRUPTIVE_STEP_ID.test(progress.step?.id ?? '');
        if (progress.warning) logger.warn({ event: record.id }, progress.warning);
      }
      await claims.finish(record.id, 'done', signal);
    } catch (thrown) {
      // A peer that is stopping or has lost the claim leaves the event to the others.
      if (call.signal.aborted) throw thrown;
      const { code, message, reason } = asCoveyError(thrown);
      logger.error({ event: record.id, tries }, `The ${request.name} event failed: ${message}`);
      // A Consul server that has just started rejects tokens until it has caught up.
      const isTransient = TRANSIENT_CODES.has(code) || reason === 'unknown-consul-token';
      if (isTransient && !(hasStopped && code === 'timeout') && tries < MAX_ATTEMPTS) return false;
      await claims.finish(record.id, 'failed', signal, { code, message });
    }
    return true;
  };
  await pollUntil(attempt, { intervalMs: retryDelayMs }, call.signal);
}

/** Transient errors. They are retried, because no user is waiting to fire the event again. */
const TRANSIENT_CODES: ReadonlySet<ErrorCode> = new Set(['unavailable', 'timeout']);
/** Together, the attempts last longer than a machine needs to boot. */
const MAX_ATTEMPTS = 15;

function startOperation(
  cluster: EventBridgeDeps['cluster'],
  request: EventRequest,
  requestId: string,
  call: Parameters<RpcHandlers['Cluster']['Deploy']>[1],
): AsyncIterable<Progress> {
  const { repo, branch } = request.payload;
  const common = { repo, branch, wait: true, planOnly: false, requestId };
  if (request.name === 'destroy') return cluster.Destroy({ ...common, lost: false }, call);
  if (request.name === 'migrate') {
    const { target, update } = request.payload;
    const app = { name: '', repo: target.repo ?? '', branch: target.branch ?? '' };
    const source = { name: '', repo, branch };
    const options = { noUpdate: !update, wait: true, planOnly: false, requestId };
    return cluster.Migrate({ source, target: app, ...options }, call);
  }
  const { master, slave, update } = request.payload;
  return cluster.Deploy({ ...DEPLOY_REQUEST_DEFAULTS, ...common, master, slave: slave ?? '', update }, call);
}

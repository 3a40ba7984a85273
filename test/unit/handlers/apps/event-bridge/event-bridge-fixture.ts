import { expect, onTestFinished, vi } from 'vitest';
import type { ClaimRecord, Claims } from '../../../../../src/consul/claims.ts';
import type { ConsulEvent, ConsulEvents } from '../../../../../src/consul/events.ts';
import type { Progress } from '../../../../../src/generated/covey/v1/Progress.ts';
import {
  type EventBridgeDeps,
  runEventBridge,
} from '../../../../../src/handlers/apps/event-bridge/event-bridge.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import type { RpcHandlers } from '../../../../../src/rpc/handler.ts';
import { createFeed } from '../../../../support/feed.ts';

type Call = Parameters<RpcHandlers['Cluster']['Deploy']>[1];

/**
 * An in-memory fake of the event claims in Consul. `lose` simulates the loss of this peer's
 * session.
 */
function createFakeClaims() {
  const records = new Map<string, ClaimRecord>();
  const changes = createFeed<ClaimRecord[]>();
  const history: ConsulEvent[] = [];
  let lost = new AbortController();
  const set = (record: ClaimRecord) => {
    records.set(record.id, record);
    changes.put([...records.values()]);
  };
  const at = '2026-01-01T00:00:00.000Z';
  const claims: Pick<Claims, 'enqueue' | 'markHistoryDone' | 'claim' | 'finish' | 'watch'> = {
    enqueue: async (event) => {
      if (!records.has(event.id)) set({ id: event.id, state: 'queued', node: 'n1', since: at, event });
    },
    markHistoryDone: async (events) => {
      history.push(...events);
    },
    claim: async (id) => {
      const record = records.get(id);
      if (record?.state === 'done' || record?.state === 'failed') return { state: 'done' };
      if (record?.state === 'running') return record.node === 'n1' ? mine() : { state: 'taken' };
      set({ ...(record ?? { id, since: at }), node: 'n1', state: 'running' });
      return mine();
    },
    finish: async (id, outcome) => {
      const record = records.get(id);
      if (record?.state !== 'running') throw new CoveyError('conflict', `${id} is not ours`);
      set({ ...record, state: outcome });
    },
    watch: (signal) => changes.watch(signal),
  };
  const mine = () => ({ state: 'mine' as const, lost: lost.signal });
  return {
    claims,
    records,
    history,
    set,
    lose: (id: string) => {
      const record = records.get(id);
      if (record) set({ ...record, state: 'abandoned' });
      lost.abort();
      lost = new AbortController();
    },
    outcome: (id: string) => records.get(id)?.state,
  };
}

let ltime = 0;

export const event = (name: string, payload: unknown, id = `event-${ltime + 1}`): ConsulEvent => ({
  id,
  name,
  payload: typeof payload === 'string' ? payload : JSON.stringify(payload),
  ltime: ++ltime,
});

export const deploy = (repo: string, overrides: object = {}) =>
  event('deploy', { repo, branch: 'master', master: 'n1', ...overrides });

/**
 * Starts an event bridge with fake claims and fake operations, which run until the test calls
 * `end`.
 * @param pastEvents the events that Consul already has when the bridge starts
 * @param progress a progress message that each operation emits
 */
export function startBridge(pastEvents: ConsulEvent[] = [], progress: Progress = {}) {
  const controller = new AbortController();
  onTestFinished(() => controller.abort());
  const fired = createFeed<ConsulEvent>();
  const fake = createFakeClaims();
  const events: Pick<ConsulEvents, 'list' | 'watch'> = {
    list: async () => pastEvents,
    watch: (signal) => fired.watch(signal),
  };
  const calls: { method: string; request: { requestId: string }; call: Call }[] = [];
  const finishers = new Map<string, (error?: unknown) => void>();
  const operation = (method: string) =>
    async function* (request: { requestId: string }, call: Call): AsyncGenerator<Progress> {
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      finishers.set(request.requestId, (error) => (error === undefined ? resolve() : reject(error)));
      calls.push({ method, request, call });
      yield { warning: 'mind' };
      yield progress;
      await promise;
    };
  const log: { level: string; msg: string; event?: string }[] = [];
  const logger = createLogger({ level: 'warn' }, { write: (line) => log.push(JSON.parse(line)) });
  const deps: EventBridgeDeps = {
    node: 'n1',
    events: events as ConsulEvents,
    claims: fake.claims as Claims,
    cluster: {
      Deploy: operation('Deploy'),
      Destroy: operation('Destroy'),
      Migrate: operation('Migrate'),
    },
    logger,
    retryDelayMs: 1,
    signal: controller.signal,
  };
  const bridge = runEventBridge(deps);
  bridge.catch(() => undefined); // A test that expects an error awaits `bridge` itself.
  return {
    ...fake,
    fire: fired.put,
    calls,
    log,
    controller,
    bridge,
    began: (count: number) => vi.waitFor(() => expect(calls).toHaveLength(count)),
    settled: (id: string, outcome: string) => vi.waitFor(() => expect(fake.outcome(id)).toBe(outcome)),
    end: (id: string, error?: unknown) => finishers.get(id)?.(error),
    /** Waits for all pending asynchronous work. */
    quiet: async () => {
      for (let i = 0; i < 20; i++) await new Promise<void>((resolve) => setImmediate(resolve));
    },
  };
}

import { appsOfEvent, readEvent } from '../../../app/event.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { ClaimRecord, Claims } from '../../../consul/claims.ts';
import type { ConsulEvents } from '../../../consul/events.ts';
import type { FiredEvent } from '../../../generated/covey/v1/FiredEvent.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';

interface EventDeps extends Pick<ClusterContext, 'node' | 'logger'> {
  /** Consul's events and their claims. `enabled` is false if this peer processes no events. */
  events: Pick<ConsulEvents, 'fire'> & Pick<Claims, 'list' | 'watch'> & { enabled: boolean };
}

const DEFAULT_EVENT_LIMIT = 20;
const MAX_EVENT_LIMIT = 1_000;

/**
 * Fires a Consul event for the peers to handle. With `wait`, also streams the event's states until
 * a peer has finished handling it.
 */
export function eventHandler({ node, logger, events }: EventDeps): RpcHandlers['Cluster']['Event'] {
  return async function* ({ name, payload, wait }, { signal, caller }) {
    readEvent({ name, payload });
    if (!events.enabled) {
      throw new CoveyError(
        'refused',
        `Consul events are disabled on ${node}: its \`events\` setting is false.`,
        {
          hint: 'Use `--peer` to connect to a peer that handles events, or replace the event with the matching command: `covey app deploy`, `covey app destroy` or `covey app migrate`.',
        },
      );
    }
    const id = await events.fire(name, payload, signal);
    logger.info({ event: id, caller: caller.name }, `Fired a ${name} event`);
    const fired = { id, name, payload, apps: appsOfEvent({ name, payload }), node, since: Date.now() };
    yield { ...fired, state: 'fired' };
    if (wait) yield* watchEventStates(id, events, signal);
  };
}

/**
 * Yields each state of an event, from when a peer first records it until it is done or has failed.
 */
async function* watchEventStates(
  id: string,
  { watch }: Pick<EventDeps['events'], 'watch'>,
  signal: AbortSignal,
): AsyncGenerator<FiredEvent> {
  let lastState: string | undefined;
  for await (const records of watch(signal)) {
    const record = records.find((each) => each.id === id);
    const currentState = record && `${record.state} ${record.node}`;
    if (record === undefined || currentState === lastState) continue;
    lastState = currentState;
    yield toFiredEvent(record);
    if (record.state === 'done' || record.state === 'failed') return;
  }
}

export function eventsHandler({
  events: { list, enabled },
}: Pick<EventDeps, 'events'>): RpcHandlers['Cluster']['Events'] {
  return async ({ limit }, { signal }) => {
    if (limit < 0 || limit > MAX_EVENT_LIMIT) {
      throw new CoveyError('invalid', `Cannot list ${limit} events: the limit is out of range.`, {
        hint: `Use a limit between 1 and ${MAX_EVENT_LIMIT}.`,
      });
    }
    const all = (await list(signal)).map(toFiredEvent).toSorted((a, b) => a.since - b.since);
    return { events: all.slice(-(limit || DEFAULT_EVENT_LIMIT)), enabled };
  };
}

function toFiredEvent({
  id,
  state,
  node,
  since,
  event: fired,
  error,
}: ClaimRecord): FiredEvent & { since: number } {
  const { name = '', payload = '' } = fired ?? {};
  return {
    id,
    name,
    payload,
    apps: fired ? appsOfEvent(fired) : [],
    state,
    node,
    since: Date.parse(since) || 0,
    errorCode: error?.code ?? '',
    errorMessage: error?.message ?? '',
  };
}

import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { type BlockingQueryOptions, blockingQuery, type WatchCallbacks } from './blocking.ts';
import type { ConsulClient } from './client.ts';

/**
 * A Consul user event. `ltime` is gossip's Lamport time: an event that is fired after another one
 * was seen has a higher value.
 */
export interface ConsulEvent {
  id: string;
  name: string;
  /** The payload decoded as UTF-8, or '' if there was none. */
  payload: string;
  ltime: number;
}

/** The user events that the local agent has received. Errors: those of `ConsulClient.call`. */
export interface ConsulEvents {
  /** Returns the last 256 events since the agent started, in the order of their arrival. */
  list(signal?: AbortSignal): Promise<ConsulEvent[]>;
  /**
   * Yields each event once: first those in the agent's buffer, then each new one. It works without
   * a leader, returns only when `signal` aborts, and never throws. `onGap` is called if so many
   * events arrived at once that the agent may have dropped some before they were read.
   */
  watch(signal: AbortSignal, callbacks?: WatchCallbacks & { onGap?: () => void }): AsyncIterable<ConsulEvent>;
  /** Fires an event and returns its ID. Errors: `invalid` for a payload over about 400 bytes. */
  fire(name: string, payload: string, signal?: AbortSignal): Promise<string>;
}

// The size of the agent's ring buffer of events.
const AGENT_BUFFER_SIZE = 256;

const eventsSchema = z.array(
  z.object({ ID: z.string(), Name: z.string(), Payload: z.string().nullable(), LTime: z.number() }),
);

export function createConsulEvents(consul: ConsulClient): ConsulEvents {
  const { event } = consul.raw;

  const list: ConsulEvents['list'] = async (signal) =>
    parseEvents((await consul.call((o) => event.list(o as never), { signal })).body);

  async function* watch(
    signal: AbortSignal,
    { onGap, ...callbacks }: WatchCallbacks & { onGap?: () => void } = {},
  ) {
    let seenIds = new Set<string>();
    // The index is an unordered 64-bit value derived from the newest event's ID, so it does not
    // mark a position. New events are recognized by their IDs instead.
    const run = (o: BlockingQueryOptions) => event.list(o as never);
    const responses = blockingQuery(consul, run, parseEvents, signal, { ...callbacks, ordered: false });
    for await (const { value: events } of responses) {
      const fresh = events.filter((one) => !seenIds.has(one.id));
      if (seenIds.size > 0 && fresh.length >= AGENT_BUFFER_SIZE) onGap?.();
      // Retain more IDs than the buffer has, because a restarted agent may receive old events
      // again.
      seenIds = new Set([...seenIds, ...fresh.map((one) => one.id)].slice(-4 * AGENT_BUFFER_SIZE));
      yield* fresh;
    }
  }

  const fire: ConsulEvents['fire'] = async (name, payload, signal) => {
    if (name === '' || name.startsWith('_'))
      throw new CoveyError('invalid', `"${name}" is not a valid Consul event name.`, {
        hint: 'Use a name that is not empty and does not start with "_".',
      });
    const sent = await consul
      .call((o) => event.fire({ ...o, name, payload }), { signal })
      .catch((error: unknown) => {
        throw explainSizeError(error, name, payload);
      });
    return z.object({ ID: z.string() }).parse(sent.body).ID;
  };

  return { list, watch, fire };
}

function explainSizeError(error: unknown, name: string, payload: string): unknown {
  if (!(error instanceof CoveyError) || !/exceeds.*limit/i.test(error.message)) return error;
  const bytes = Buffer.byteLength(payload);
  const message = `The payload of event "${name}" is too large (${bytes} bytes). Consul allows 512 bytes per event, which leaves about 400 for the payload.`;
  return new CoveyError('invalid', message, {
    cause: error,
    hint: 'Use the CLI or the gRPC API instead of an event.',
  });
}

/** Consul returns payloads in base64. */
function parseEvents(body: unknown): ConsulEvent[] {
  return eventsSchema.parse(body ?? []).map(({ ID, Name, Payload, LTime }) => ({
    id: ID,
    name: Name,
    payload: Payload === null ? '' : Buffer.from(Payload, 'base64').toString(),
    ltime: LTime,
  }));
}

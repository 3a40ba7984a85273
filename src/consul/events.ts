import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { type BlockingOptions, blockingQuery, type WatchCallbacks } from './blocking.ts';
import type { ConsulClient } from './client.ts';

/** A user event. `ltime` is gossip's Lamport time: one fired after another was seen has more. */
export interface ConsulEvent {
  id: string;
  name: string;
  /** As it was sent, read as UTF-8; empty if there was none. */
  payload: string;
  ltime: number;
}

/** User events, as the local agent has seen them. Errors: those of ConsulClient.call. */
export interface Events {
  /** The last 256 events, in the order of their arrival; none from before the agent restarted. */
  list(signal?: AbortSignal): Promise<ConsulEvent[]>;
  /**
   * Each event once: first those that the agent remembers, then each new one. Works without a
   * leader. Ends only by `signal`, without an error. `onGap`: so many events came at once that the
   * agent may have dropped some before they were read.
   */
  watch(signal: AbortSignal, callbacks?: WatchCallbacks & { onGap?: () => void }): AsyncIterable<ConsulEvent>;
  /** Sends an event; its ID. Consul takes about 400 bytes of payload (`invalid`). */
  fire(name: string, payload: string, signal?: AbortSignal): Promise<string>;
}

// The size of the agent's ring buffer.
const REMEMBERED = 256;

const eventsSchema = z.array(
  z.object({ ID: z.string(), Name: z.string(), Payload: z.string().nullable(), LTime: z.number() }),
);

export function createEvents(consul: ConsulClient): Events {
  const { event } = consul.raw;

  const list: Events['list'] = async (signal) =>
    read((await consul.call((o) => event.list(o as never), { signal })).body);

  async function* watch(
    signal: AbortSignal,
    { onGap, ...callbacks }: WatchCallbacks & { onGap?: () => void } = {},
  ) {
    let known = new Set<string>();
    // The index is made of the newest event's ID, 64 bits without an order: it does not say where
    // we stopped. That we find out by the IDs.
    const run = (o: BlockingOptions) => event.list(o as never);
    const rounds = blockingQuery(consul, run, read, signal, { ...callbacks, ordered: false });
    for await (const { value: events } of rounds) {
      const fresh = events.filter((one) => !known.has(one.id));
      if (known.size > 0 && fresh.length >= REMEMBERED) onGap?.();
      // An agent that has restarted may hear of some again.
      known = new Set([...known, ...fresh.map((one) => one.id)].slice(-4 * REMEMBERED));
      yield* fresh;
    }
  }

  const fire: Events['fire'] = async (name, payload, signal) => {
    if (name === '' || name.startsWith('_'))
      throw new CoveyError('invalid', `"${name}" is not a valid Consul event name.`, {
        hint: 'Use a name that is not empty and does not start with "_".',
      });
    const sent = await consul
      .call((o) => event.fire({ ...o, name, payload }), { signal })
      .catch((error: unknown) => {
        throw tooLong(error, name, payload);
      });
    return z.object({ ID: z.string() }).parse(sent.body).ID;
  };

  return { list, watch, fire };
}

function tooLong(error: unknown, name: string, payload: string): unknown {
  if (!(error instanceof CoveyError) || !/exceeds.*limit/i.test(error.message)) return error;
  const bytes = Buffer.byteLength(payload);
  const message = `The payload of event "${name}" is too large (${bytes} bytes). Consul allows 512 bytes per event, which leaves about 400 for the payload.`;
  return new CoveyError('invalid', message, {
    cause: error,
    hint: 'Use the CLI or the gRPC API instead of an event.',
  });
}

/** Payloads come in base64. */
function read(body: unknown): ConsulEvent[] {
  return eventsSchema.parse(body ?? []).map(({ ID, Name, Payload, LTime }) => ({
    id: ID,
    name: Name,
    payload: Payload === null ? '' : Buffer.from(Payload, 'base64').toString(),
    ltime: LTime,
  }));
}

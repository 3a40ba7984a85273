import { connect } from 'node:net';
import { z } from 'zod';
import { asCoveyError } from '../lib/errors.ts';
import { type ConsulClient, type ConsulFault, type ConsulOptions, createConsulClient } from './client.ts';

/** Who gets further than a stranger should. */
export interface OpenDoors {
  /** Whoever reaches the port by which servers talk; undefined: no server runs here. */
  server: boolean | undefined;
  /** Any account of this node, without a token. */
  api: boolean;
}

const selfSchema = z.object({
  Member: z.object({ Addr: z.string(), Tags: z.record(z.string(), z.string()).nullish() }),
});

/** How a server begins that has to do with the log of changes. */
const AS_SERVER = '\x01';
/** Who is not to be heard is cut off at once, in milliseconds. */
const PATIENCE = 1_000;

/** Tries the doors of the node's own agent, as a stranger would. */
export async function openDoors(
  consul: ConsulClient,
  { host, port }: Pick<ConsulOptions, 'host' | 'port'>,
  signal: AbortSignal,
): Promise<OpenDoors> {
  const { body } = await consul.call((o) => consul.raw.agent.self(o as never), { signal });
  const { Addr, Tags } = selfSchema.parse(body).Member;
  const isServer = Tags?.role === 'consul';
  const [server, api] = await Promise.all([
    isServer ? isHeard(Addr, Number(Tags?.port), signal) : undefined,
    isAnswered({ host, port }, signal),
  ]);
  return { server, api };
}

async function isAnswered(options: ConsulOptions, signal: AbortSignal): Promise<boolean> {
  const stranger = createConsulClient(options);
  try {
    await stranger.call((o) => stranger.raw.agent.self(o as never), { signal });
    return true;
  } catch (thrown) {
    const { code, cause } = asCoveyError(thrown);
    // An agent that does not know yet whom it lets in has refused this one all the same.
    if (code === 'denied' || (cause as ConsulFault | undefined)?.status === 403) return false;
    throw thrown;
  } finally {
    stranger.close();
  }
}

function isHeard(host: string, port: number, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, signal }, () => socket.write(AS_SERVER));
    const end = (heard: boolean) => {
      socket.destroy();
      resolve(heard);
    };
    // Who does not even get there is not heard either.
    socket.setTimeout(PATIENCE, () => end(!socket.connecting));
    socket.on('error', (thrown) => (signal.aborted ? reject(thrown) : end(false)));
    socket.on('close', () => end(false));
    // Only then is its end told.
    socket.resume();
  });
}

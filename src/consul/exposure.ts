import { connect } from 'node:net';
import { z } from 'zod';
import { asCoveyError } from '../lib/errors.ts';
import {
  type ConsulClient,
  type ConsulErrorCause,
  type ConsulOptions,
  createConsulClient,
} from './client.ts';

/** Which of the agent's interfaces accept unauthenticated clients. */
export interface ConsulExposure {
  /**
   * Whether the server port accepts any connection. It is undefined if the agent is not a server.
   */
  server: boolean | undefined;
  /** Whether any local account can use the HTTP API without a token. */
  api: boolean;
}

const selfSchema = z.object({
  Member: z.object({ Addr: z.string(), Tags: z.record(z.string(), z.string()).nullish() }),
});

/** The first byte of a Raft connection between servers. */
const RAFT_PROTOCOL_BYTE = '\x01';
/**
 * A server closes a rejected connection immediately, so one that stays open this long was accepted.
 */
const REJECTION_TIMEOUT_MS = 1_000;

/** Checks whether this node's own agent accepts clients that have no credentials. */
export async function probeConsulExposure(
  consul: ConsulClient,
  { host, port }: Pick<ConsulOptions, 'host' | 'port'>,
  signal: AbortSignal,
): Promise<ConsulExposure> {
  const { body } = await consul.call((o) => consul.raw.agent.self(o as never), { signal });
  const { Addr, Tags } = selfSchema.parse(body).Member;
  const isServer = Tags?.role === 'consul';
  const [server, api] = await Promise.all([
    isServer ? isServerPortOpen(Addr, Number(Tags?.port), signal) : undefined,
    isApiOpen({ host, port }, signal),
  ]);
  return { server, api };
}

async function isApiOpen(options: ConsulOptions, signal: AbortSignal): Promise<boolean> {
  const anonymous = createConsulClient(options);
  try {
    await anonymous.call((o) => anonymous.raw.agent.self(o as never), { signal });
    return true;
  } catch (thrown) {
    const { code, cause } = asCoveyError(thrown);
    // An agent whose ACLs are not yet initialized responds with 403, which is also a rejection.
    if (code === 'denied' || (cause as ConsulErrorCause | undefined)?.status === 403) return false;
    throw thrown;
  } finally {
    anonymous.close();
  }
}

function isServerPortOpen(host: string, port: number, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, signal }, () => socket.write(RAFT_PROTOCOL_BYTE));
    const finish = (isOpen: boolean) => {
      socket.destroy();
      resolve(isOpen);
    };
    // A connection that was never established was not accepted.
    socket.setTimeout(REJECTION_TIMEOUT_MS, () => finish(!socket.connecting));
    socket.on('error', (thrown) => (signal.aborted ? reject(thrown) : finish(false)));
    socket.on('close', () => finish(false));
    // The socket emits `close` only if it is being read.
    socket.resume();
  });
}

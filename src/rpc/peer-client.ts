import type { handleBidiStreamingCall, handleServerStreamingCall } from '@grpc/grpc-js';
import type { PeerDefinition, PeerHandlers } from '../generated/covey/v1/Peer.ts';
import { CoveyError } from '../lib/errors.ts';
import type { PeerChannels } from './channels.ts';
import type { CallOptions, PeerConnection } from './connection.ts';
import { peerMethods, type RpcMethod } from './proto.ts';

type MethodName = keyof {
  [Name in keyof PeerDefinition as string extends Name ? never : Name]: unknown;
} &
  keyof PeerHandlers;

type RequestOf<Name extends MethodName> = Parameters<PeerDefinition[Name]['requestSerialize']>[0];
type ReplyOf<Name extends MethodName> = ReturnType<PeerDefinition[Name]['responseDeserialize']>;

/** `signal` is required, so that no call outlives its caller. See `CallOptions` for the defaults. */
type Options<Limit extends keyof CallOptions> = { signal: AbortSignal } & Pick<CallOptions, Limit>;

/**
 * The Peer service of one node. Errors: those of `PeerConnection`, and `not-found` if the cluster has
 * no such node. A stream starts when it is first read.
 */
export type PeerClient = {
  [Name in MethodName]: PeerHandlers[Name] extends handleServerStreamingCall<infer _Request, infer _Reply>
    ? (request: RequestOf<Name>, options: Options<'idle'>) => AsyncIterable<ReplyOf<Name>>
    : PeerHandlers[Name] extends handleBidiStreamingCall<infer _Request, infer _Reply>
      ? (requests: AsyncIterable<RequestOf<Name>>, options: Options<never>) => AsyncIterable<ReplyOf<Name>>
      : (request: RequestOf<Name>, options: Options<'deadline'>) => Promise<ReplyOf<Name>>;
};

/** Returns the client for a node. Calls to this node go through gRPC too. */
export type PeerClients = (node: string) => PeerClient;

/** Where the peers of the cluster listen. */
export interface PeerDirectory {
  channels: PeerChannels;
  port: number;
  /** Returns a member's IP address, or undefined if there is no such member. */
  address: (node: string) => Promise<string | undefined>;
}

export function createPeerClients(directory: PeerDirectory): PeerClients {
  return (node) =>
    Object.fromEntries(
      Object.entries(peerMethods).map(([name, method]) => [
        name,
        clientMethod(method, () => connectionTo(directory, node)),
      ]),
    ) as unknown as PeerClient;
}

function clientMethod(
  method: RpcMethod<unknown, unknown> & { requestStream: boolean; responseStream: boolean },
  connect: () => Promise<PeerConnection>,
) {
  if (!method.responseStream)
    return async (request: unknown, options: CallOptions) => (await connect()).call(method, request, options);
  return async function* (request: unknown, options: CallOptions) {
    yield* method.requestStream
      ? (await connect()).exchange(method, () => request as AsyncIterable<unknown>, options)
      : (await connect()).stream(method, request, options);
  };
}

/** Returns a node's IP address. Errors: `not-found` if there is no such member. */
export async function addressOf(node: string, address: PeerDirectory['address']): Promise<string> {
  const found = await address(node);
  if (found !== undefined) return found;
  throw new CoveyError('not-found', `No node is named ${node}.`, {
    hint: 'Run `covey node list` to list the nodes.',
  });
}

/** Returns the connection to a node's peer. Errors: `not-found` if there is no such member. */
export async function connectionTo(
  { channels, port, address }: PeerDirectory,
  node: string,
): Promise<PeerConnection> {
  return channels.to({ name: node, address: await addressOf(node, address), port });
}

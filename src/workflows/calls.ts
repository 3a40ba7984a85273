import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import { asCoveyError } from '../lib/errors.ts';

/** The RPCs that a front end provides to a workflow, authenticated as its user. */
export interface ClusterCalls {
  /** Calls a unary RPC by name. */
  call<Reply>(method: string, request: object, signal: AbortSignal): Promise<Reply>;
  deploy(request: object, signal: AbortSignal): AsyncIterable<Progress>;
}

const GRPC_UNIMPLEMENTED = 12;

/** Returns whether a call failed because the peer is too old to have it. */
export const isUnknownCall = (thrown: unknown): boolean =>
  (asCoveyError(thrown).cause as { code?: unknown } | undefined)?.code === GRPC_UNIMPLEMENTED;

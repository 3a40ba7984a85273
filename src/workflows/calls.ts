import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';

/** The RPCs that a front end provides to a workflow, authenticated as its user. */
export interface ClusterCalls {
  /** Calls a unary RPC by name. */
  call<Reply>(method: string, request: object, signal: AbortSignal): Promise<Reply>;
  deploy(request: object, signal: AbortSignal): AsyncIterable<Progress>;
}

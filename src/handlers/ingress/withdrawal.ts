import { WITHDRAWN_PREFIX } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import type { Kv } from '../../consul/kv.ts';
import { nodeNotFoundError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

/** How far one DNS zone, or the floating IP, is in sending clients away from a node. */
export interface WithdrawalProgress {
  /** `impossible` means that clients keep going to the node. */
  state: 'pending' | 'done' | 'impossible';
  message: string;
  /** How long clients may still use cached records. */
  waitMs?: number;
}

export type WithdrawalSource = (node: string, signal: AbortSignal) => Promise<WithdrawalProgress[]>;

/** Handles `WithdrawTraffic`. The mark also applies to a DNS zone that is configured later. */
export function withdrawTrafficHandler(
  { kv, members }: Pick<ClusterContext, 'kv' | 'members'>,
  progressOf: WithdrawalSource,
): RpcHandlers['Cluster']['WithdrawTraffic'] {
  return async ({ node }, { signal }) => {
    if (!(await members()).some(({ name, state }) => name === node && state !== 'left'))
      throw nodeNotFoundError(node);
    await kv.put(`${WITHDRAWN_PREFIX}${node}`, 'drained', signal);
    const progress = await progressOf(node, signal);
    const messages = (state: WithdrawalProgress['state']): string[] =>
      progress.filter((each) => each.state === state).map(({ message }) => message);
    return {
      pending: messages('pending'),
      done: messages('done'),
      warnings: messages('impossible'),
      waitMs: Math.max(0, ...progress.map(({ waitMs = 0 }) => waitMs)),
    };
  };
}

/** Lets a drained node return to DNS and hold the floating IP again. */
export async function restoreTraffic(
  kv: Pick<Kv, 'remove'>,
  node: string,
  signal: AbortSignal,
): Promise<void> {
  await kv.remove(`${WITHDRAWN_PREFIX}${node}`, undefined, signal);
}

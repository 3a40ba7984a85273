import { CORDON_PREFIX } from '../../../app/keys.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { ifAvailable } from '../../../cluster/memory.ts';
import { statusProblem } from '../../../cluster/status-reasons.ts';
import { CoveyError, nodeNotFoundError } from '../../../lib/errors.ts';
import { poll } from '../../../lib/retry.ts';
import { parseCordon } from '../../../placement/cordon.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import type { ProblemSource } from '../../feature.ts';
import { restoreTraffic } from '../../ingress/index.ts';

/** The time to wait for this node's watch, so that the caller's next request sees the change. */
const WATCH_TIMEOUT_MS = 2_000;
const CLEANUP_INTERVAL_MS = 2_000;

export function cordonHandler({
  kv,
  members,
  memory,
  logger,
}: Pick<ClusterContext, 'kv' | 'members' | 'memory' | 'logger'>): RpcHandlers['Cluster']['Cordon'] {
  return async ({ node, cordon: requested }, { signal }) => {
    if (!['cordoned', 'drained', 'undrained', 'none'].includes(requested))
      throw new CoveyError('invalid', 'The field `cordon` has an invalid value.', {
        hint: 'Use "cordoned", "drained", "undrained" or "none".',
      });
    if (!(await members()).some(({ name, state }) => name === node && state !== 'left'))
      throw nodeNotFoundError(node);
    const key = `${CORDON_PREFIX}${node}`;
    const entry = await kv.get(key, { signal, consistent: true });
    const before = entry ? parseCordon(entry.value) : '';
    const endsDrain = requested === 'none' || requested === 'undrained';
    const remaining = requested === 'undrained' && before === 'cordoned' ? before : '';
    const cordon = endsDrain ? remaining : requested;
    if (endsDrain) await restoreTraffic(kv, node, signal);
    if (cordon === before || (cordon === 'drained' && before === 'cordoned'))
      return { node, cordon: before, changed: false };
    if (cordon === '') await kv.remove(key, undefined, signal);
    else if (!(await kv.cas(key, cordon, entry?.modifyIndex ?? 0, signal)))
      throw new CoveyError('conflict', `Another request has changed the cordon of ${node}.`, {
        hint: 'Run `covey node list` to see its state, and try again.',
      });
    logger.info({ target: node, cordon: requested }, 'Changed the cordon of the node');
    for await (const _ of memory.changes(AbortSignal.any([signal, AbortSignal.timeout(WATCH_TIMEOUT_MS)])))
      if ((ifAvailable(memory.view)?.cordons?.get(node) ?? '') === cordon) break;
    return { node, cordon, changed: true };
  };
}

/** Deletes the cordons of nodes that have left, so that a new node of that name starts without one. */
export async function removeDepartedCordons(
  { kv, memory, logger }: Pick<ClusterContext, 'kv' | 'memory' | 'logger'>,
  signal: AbortSignal,
): Promise<void> {
  const remove = async () => {
    const cordons = ifAvailable(memory.view)?.cordons;
    for (const { name, state } of ifAvailable(memory.members) ?? [])
      if (state === 'left' && cordons?.has(name)) {
        await restoreTraffic(kv, name, signal);
        await kv.remove(`${CORDON_PREFIX}${name}`, undefined, signal);
      }
  };
  const onError = ({ message }: Error) =>
    logger.warn(`Cannot delete the cordon of a removed node: ${message}`);
  await poll(remove, { intervalMs: CLEANUP_INTERVAL_MS, isAligned: true, onError }, signal);
}

export const cordonNoticeSource: ProblemSource = ({ nodes }) => [
  nodes
    .filter(({ cordon }) => cordon)
    .map(({ name: node, cordon }) =>
      statusProblem('node-cordoned', {
        node,
        message: `${node} is ${cordon}, so covey does not choose it for apps or replicas.`,
        fix: `To use it again, run \`covey node uncordon ${node}\`.`,
      }),
    ),
];

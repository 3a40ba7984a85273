import type { ClusterContext } from '../../cluster/context.ts';
import type { NotificationResult } from '../../generated/covey/v1/NotificationResult.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { Webhooks } from './webhooks/webhooks.ts';

/** Exceeds the timeout of a delivery by email. */
const NODE_TIMEOUT_MS = 40_000;

/** Has each node send a test message, because any node can become the sender. */
export function testNotificationHandler(
  { node: self, memory, peer }: Pick<ClusterContext, 'node' | 'memory' | 'peer'>,
  webhooks: Pick<Webhooks, 'sendTest'>,
): RpcHandlers['Cluster']['TestNotification'] {
  async function testNode(node: string, signal: AbortSignal): Promise<NotificationResult[]> {
    if (node === self) return await webhooks.sendTest(signal);
    try {
      return (await peer(node).TestNotification({}, { signal, deadline: NODE_TIMEOUT_MS })).results;
    } catch (thrown) {
      const hint = `Run \`covey node list\` to check that the peer of ${node} is running and up to date.`;
      return [{ node, error: asCoveyError(thrown).message, hint }];
    }
  }

  return async ({ node }, { signal }) => {
    const names = memory.nodes().flatMap(({ name = '' }) => (node === '' || name === node ? [name] : []));
    if (names.length === 0)
      throw new CoveyError('not-found', `There is no node ${node}.`, {
        hint: 'Run `covey node list` to list the nodes.',
      });
    return { results: (await Promise.all(names.map((name) => testNode(name, signal)))).flat() };
  };
}

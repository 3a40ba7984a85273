import { arm } from './fault-injection.ts';
import { covey, eventually, must, type NodeName, type PublishedApp, runOn } from './support.ts';

export interface CoordinatorCrash {
  /** The coordinator, whose peer is killed. */
  node: NodeName;
  /** The fault point at which the peer is killed. */
  point: string;
  /** The arguments of the `covey` command that starts the operation. */
  command: string[];
  /** The app whose operation is interrupted. */
  of: Pick<PublishedApp, 'name'>;
  /**
   * Runs while the peer is down, for example to wait until another peer has acquired the lock.
   * Without it, the peer restarts immediately.
   */
  meanwhile?: () => Promise<unknown>;
}

/**
 * Kills a coordinator's peer in the middle of an operation and restarts it. Returns when the
 * operation's journal is gone.
 */
export async function crashCoordinator({
  node,
  point,
  command,
  of,
  meanwhile,
}: CoordinatorCrash): Promise<void> {
  const fault = await arm(node, point, 'wait');
  const operation = covey(node, ...command);
  await fault.reached();
  await must(node, 'docker', 'kill', 'covey-peer');
  await operation;
  await meanwhile?.();
  await must(node, 'docker', 'start', 'covey-peer');
  await eventually(
    () => covey(node, 'debug', 'health'),
    ({ exitCode }) => exitCode === 0,
    180_000,
  );
  await eventually(
    () => runOn('node1', ['consul', 'kv', 'get', `covey/journal/${of.name}`]),
    ({ exitCode }) => exitCode !== 0,
    180_000,
  );
}

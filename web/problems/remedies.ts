import type { StatusReason } from '../../src/cluster/status-reasons.ts';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import type { Problem__Output as Problem } from '../../src/generated/covey/v1/Problem.ts';
import { isMasterLost } from '../facts.ts';
import type { UiAction } from '../operations/actions.ts';

/** The checks of `covey doctor` that fail if a node's disk is full. */
const DISK_CHECKS = ['store space', 'host disk'];

/** Returns the action that can fix a problem, or undefined if the web UI has none. */
export function remedyOf(
  problem: Pick<Problem, 'reason' | 'app' | 'node' | 'subject'>,
  { apps, nodes }: { apps: readonly App[]; nodes: readonly Node[] },
): UiAction | undefined {
  // A newer peer may send other reasons. They get no action.
  const reason = problem.reason as StatusReason;
  if (reason === 'check-failed' && DISK_CHECKS.includes(problem.subject))
    return { kind: 'drain', node: problem.node };
  const app = apps.find(({ name }) => name === problem.app);
  if (app === undefined) return undefined;
  switch (reason) {
    case 'master-down':
    case 'master-not-member': {
      const isSlaveAlive = nodes.some(({ name, state }) => name === app.slave && state === 'alive');
      return isMasterLost(app, nodes) && isSlaveAlive ? { kind: 'move', app, isLost: true } : undefined;
    }
    case 'app-not-running':
    case 'service-down':
    case 'container-failing':
      return { kind: 'redeploy', app };
    case 'branch-unreadable':
    case 'commit-not-deployed':
      return { kind: 'again', app };
    case 'backup-failing':
    case 'backup-late':
    case 'backup-not-scheduled':
    case 'verification-failed':
      return { kind: 'back-up', app };
    default:
      return undefined;
  }
}

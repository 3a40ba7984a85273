import { isHoldFinished } from '../../app/hold.ts';
import { type ClusterView, recordOf, type ViewedHold } from '../../cluster/view.ts';

/** Whether this node holds an app's requests without an operation on it, or has just done so. */
export type PauseState = 'held' | 'open';

/**
 * Returns the view with a hold for each paused app that runs on this node. The hold of an operation
 * takes precedence until it has finished.
 */
export function withPauses(
  view: ClusterView,
  pauses: ReadonlyMap<string, PauseState>,
  node: string,
): ClusterView {
  if (pauses.size === 0) return view;
  const holds = new Map<string, ViewedHold>(view.holds);
  for (const [app, state] of pauses) {
    const own = holds.get(app);
    const yields = own !== undefined && (!isHoldFinished(own) || state === 'open');
    if (yields || recordOf(view, app)?.master !== node) continue;
    holds.set(app, { node, from: node, operation: '', state, index: 0 });
  }
  return { ...view, holds };
}

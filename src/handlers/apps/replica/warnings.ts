import type { AppRecord, NamedRecord } from '../../../app/record.ts';
import { ifAvailable, type Memory } from '../../../cluster/memory.ts';
import { sharingAppsOf } from '../../../cluster/placement/sharing-apps.ts';
import { recordedAppsIn } from '../../../cluster/view.ts';
import type { Problem } from '../../../lib/problem.ts';
import { separationWarnings } from '../../../placement/sharing.ts';

/** Warns if a change of its slave would separate an app from the apps that it shares a resource with. */
export function replicaSeparationWarnings(
  memory: Pick<Memory, 'view' | 'nodes'>,
  changed: NamedRecord,
  { master, slave }: AppRecord,
  live: readonly string[],
): Problem[] {
  const nodes = memory.nodes();
  if (!nodes.some(({ outsideUses }) => outsideUses?.length)) return [];
  const recorded = ifAvailable(() => recordedAppsIn(memory.view())) ?? [];
  const [app, ...others] = sharingAppsOf({ apps: recorded, nodes }, changed);
  return app ? separationWarnings(app, { master, slave: slave ?? '' }, others, live) : [];
}

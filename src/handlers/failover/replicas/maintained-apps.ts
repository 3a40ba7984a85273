import { createNodeFilter } from '../../../cluster/app-queries.ts';
import type { ClusterView, RecordedApp } from '../../../cluster/view.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { nodesThatStartedApp, readJournal } from '../../../engine/journal.ts';
import { CoveyError } from '../../../lib/errors.ts';

/**
 * Returns this master's apps that have a protection goal. An app with a record conflict is omitted,
 * because any operation would resolve the conflict in the operator's place.
 */
export function maintainedAppsOf(node: string, view: ClusterView): RecordedApp[] {
  const disputed = new Set(view.disputes?.map(({ app }) => app));
  return appsWithGoalOf(node, view).filter(({ name }) => !disputed.has(name));
}

const appsWithGoalOf = createNodeFilter(
  ({ record }, node) => record.master === node && record.protection_goal && !record.importing,
);

/**
 * A new operation abandons the undo of an earlier one on unreachable nodes. If that one has started
 * the app there, the master would then start a second copy, so only an operator may do this.
 * @throws CoveyError `refused`
 */
export async function assertNotStartedElsewhere(
  { kv, node }: Pick<EngineContext, 'kv' | 'node'>,
  app: string,
  signal: AbortSignal,
): Promise<void> {
  const entry = (await readJournal(kv, app, signal))?.entry;
  const other = entry && !entry.committed && nodesThatStartedApp(entry).find((each) => each !== node);
  if (!other) return;
  throw new CoveyError('refused', `An unfinished operation has started ${app} on ${other}.`, {
    hint: `Bring ${other} back, or make sure that it is off and deploy the app again.`,
  });
}

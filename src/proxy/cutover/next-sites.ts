import { type AppRecord, parseRecord } from '../../app/record.ts';
import {
  appIn,
  type ClusterView,
  isHoldAheadOfRecord,
  type RecordedApp,
  recordedAppsIn,
} from '../../cluster/view.ts';
import { unlessInvalid } from '../../lib/errors.ts';

/**
 * Returns the view with the sites of the releases that are starting (`Hold.next`). Their requests are
 * held, so only the app's own containers can use them. The app's ports wait for the commit.
 */
export function withNextSites(view: ClusterView): ClusterView {
  const replaced = new Map<string, RecordedApp>();
  for (const [name, hold] of view.holds ?? []) {
    const { next: text, state } = hold;
    if (text === undefined) continue;
    const current = appIn(view, name);
    const index = current?.index ?? 0;
    if ((state !== 'held' && !isHoldAheadOfRecord(hold, index)) || (current && 'error' in current)) continue;
    const next = unlessInvalid(() => parseRecord(name, text));
    if (next === undefined || isCommittedRename(view, name, next)) continue;
    const { master, ip, haproxy } = current?.record ?? { ...next, haproxy: {} };
    replaced.set(name, { name, index, record: { ...next, master, ip, haproxy } });
  }
  if (replaced.size === 0) return view;
  return { ...view, apps: [...view.apps.filter(({ name }) => !replaced.has(name)), ...replaced.values()] };
}

/** The hold of a rename stays under the old name, but the sites belong to the new one after the commit. */
function isCommittedRename(view: ClusterView, name: string, next: AppRecord): boolean {
  if (next.former_names?.at(-1)?.name !== name) return false;
  return (
    appIn(view, name) === undefined ||
    recordedAppsIn(view).some((app) => app.name !== name && app.record.deploy_id === next.deploy_id)
  );
}

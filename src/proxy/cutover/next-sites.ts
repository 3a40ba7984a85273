import { parseRecord } from '../../app/record.ts';
import { appIn, type ClusterView, isHoldAheadOfRecord, type RecordedApp } from '../../cluster/view.ts';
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
    if (next === undefined) continue;
    const { master, ip, haproxy } = current?.record ?? { ...next, haproxy: {} };
    replaced.set(name, { name, index, record: { ...next, master, ip, haproxy } });
  }
  if (replaced.size === 0) return view;
  return { ...view, apps: [...view.apps.filter(({ name }) => !replaced.has(name)), ...replaced.values()] };
}

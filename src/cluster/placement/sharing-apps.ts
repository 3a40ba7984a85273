import { ownedVolumes } from '../../app/claims.ts';
import { additionalNodes } from '../../app/definition/balanced.ts';
import type { OutsideResource } from '../../app/definition/host-needs.ts';
import type { AppRecord, NamedRecord } from '../../app/record.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import { resourceKey, type SharingApp } from '../../placement/sharing.ts';

/** The fields of a record that name an app's nodes and its own resources. */
type PlacedRecord = Pick<AppRecord, 'master' | 'slave' | 'volumes' | 'ct' | 'outside' | 'balanced'>;

const providedBy = (record: PlacedRecord): string[] => [
  ...(record.outside?.networks ?? []).map((name) => resourceKey({ kind: 'network', name })),
  ...ownedVolumes({ record }).map((name) => resourceKey({ kind: 'volume', name })),
  ...Object.values(record.ct).map((name) => resourceKey({ kind: 'container', name })),
];

/**
 * Describes the apps for `placement/sharing.ts`, from their records and the reports of their
 * masters. `provides` lists only the resources that another app uses.
 * @param changed an app as an operation will leave it, which comes first in the result. Without
 * `uses`, it uses the same resources as before.
 */
export function sharingAppsOf(
  { apps, nodes }: { apps: readonly NamedRecord[]; nodes: readonly NodeStatus[] },
  changed?: { name: string; record: PlacedRecord; uses?: readonly OutsideResource[] },
): SharingApp[] {
  // The last report of a lost master applies until the new master has sent its own.
  const reports = nodes
    .toSorted((a, b) => Number(a.reachable) - Number(b.reachable))
    .flatMap(({ outsideUses = [] }) => outsideUses);
  const reported = new Map(reports.map(({ app, resources = [] }) => [app, resources]));
  if (changed?.uses) reported.set(changed.name, [...changed.uses]);
  const all = changed ? [changed, ...apps.filter(({ name }) => name !== changed.name)] : apps;
  const provided = new Set(reported.size === 0 ? [] : all.flatMap(({ record }) => providedBy(record)));
  const usesOf = (app: string) =>
    (reported.get(app) ?? []).flatMap(({ kind = '', name = '' }) => {
      const key = resourceKey({ kind, name });
      // Apps that link to a container of no app need that container, but not each other.
      return kind === 'container' && !provided.has(key) ? [] : [key];
    });
  const used = new Set(all.flatMap(({ name }) => usesOf(name)));
  return all.map(({ name, record }) => ({
    name,
    master: record.master,
    slave: record.slave ?? '',
    additionalNodes: additionalNodes(record),
    uses: usesOf(name),
    provides: used.size === 0 ? [] : providedBy(record).filter((key) => used.has(key)),
  }));
}

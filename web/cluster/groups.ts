import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { type Facts, stateOf } from '../facts.ts';
import { t } from '../say.ts';

/** What apps can be put together by. */
export const GROUPINGS = { node: t('by node'), owner: t('by owner'), state: t('by state') } as const;
export type Grouping = keyof typeof GROUPINGS;

const KEPT = 'covey-groups';

/** As somebody has chosen last in this browser. */
export function chosen(): Grouping {
  const kept = localStorage.getItem(KEPT) ?? '';
  return Object.hasOwn(GROUPINGS, kept) ? (kept as Grouping) : 'node';
}
export const choose = (grouping: Grouping): void => localStorage.setItem(KEPT, grouping);

export interface Group {
  key: string;
  title: string;
  apps: readonly App[];
}

/** What needs somebody comes first. */
const STATES = { wrong: t('Unhealthy'), maintenance: t('In maintenance'), well: t('Healthy') } as const;

export function byState(apps: readonly App[], facts: Facts): Group[] {
  const groups = Map.groupBy(apps, (app) =>
    stateOf(app, facts).isWrong ? 'wrong' : app.maintenance ? 'maintenance' : 'well',
  );
  return (['wrong', 'maintenance', 'well'] as const).flatMap((key) => {
    const its = groups.get(key);
    return its ? [{ key, title: STATES[key], apps: its }] : [];
  });
}

/** By name; those that are of nobody in particular come last. */
export const byOwner = (apps: readonly App[]): Group[] =>
  [...Map.groupBy(apps, ({ owner }) => owner)]
    .sort(([a], [b]) => Number(a === '') - Number(b === '') || (a < b ? -1 : 1))
    .map(([owner, its]) => ({ key: `of ${owner}`, title: owner || t('No tenant'), apps: its }));

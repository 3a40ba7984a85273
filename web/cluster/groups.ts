import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { type AppFacts, describeAppState } from '../facts.ts';
import { t } from '../i18n.ts';

/** The ways to group apps, with their labels. */
export const GROUPINGS = { node: t('by node'), owner: t('by owner'), state: t('by state') } as const;
export type Grouping = keyof typeof GROUPINGS;

const GROUPING_STORAGE_KEY = 'covey-groups';

/** Returns the grouping that was last selected in this browser. */
export function loadGrouping(): Grouping {
  const stored = localStorage.getItem(GROUPING_STORAGE_KEY) ?? '';
  return Object.hasOwn(GROUPINGS, stored) ? (stored as Grouping) : 'node';
}
export const saveGrouping = (grouping: Grouping): void =>
  localStorage.setItem(GROUPING_STORAGE_KEY, grouping);

export interface AppGroup {
  key: string;
  title: string;
  apps: readonly App[];
}

/** The titles of the state groups. Apps that need attention come first. */
const STATES = {
  wrong: t('Unhealthy'),
  stopped: t('Stopped'),
  maintenance: t('In maintenance'),
  well: t('Healthy'),
} as const;

export function groupByState(apps: readonly App[], facts: AppFacts): AppGroup[] {
  const groups = Map.groupBy(apps, (app): keyof typeof STATES => {
    if (describeAppState(app, facts).isWrong) return 'wrong';
    if (app.state === 'stopped') return 'stopped';
    return app.maintenance ? 'maintenance' : 'well';
  });
  return (['wrong', 'stopped', 'maintenance', 'well'] as const).flatMap((key) => {
    const members = groups.get(key);
    return members ? [{ key, title: STATES[key], apps: members }] : [];
  });
}

/** Groups apps by owner, sorted by name. Apps without an owner come last. */
export const groupByOwner = (apps: readonly App[]): AppGroup[] =>
  [...Map.groupBy(apps, ({ owner }) => owner)]
    .sort(([a], [b]) => Number(a === '') - Number(b === '') || (a < b ? -1 : 1))
    .map(([owner, members]) => ({ key: `of ${owner}`, title: owner || t('No tenant'), apps: members }));

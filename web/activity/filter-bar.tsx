import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { useUi } from '../context.ts';
import { capitalize } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';
import { FilterField, SelectField } from '../ui/fields.tsx';
import { describeOutcome, initiatorOf, operationTypeOf } from './describe.ts';
import type { ActivityFilter } from './filter.ts';

type Option = readonly [string, string];

const PERIODS: readonly Option[] = [
  ['', t('Any time')],
  ['1', t('Last hour')],
  ['24', t('Last 24 hours')],
  ['168', t('Last 7 days')],
  ['720', t('Last 30 days')],
];

const OUTCOMES: readonly Option[] = [
  ['', t('All outcomes')],
  ...['done', 'failed', 'cancelled'].map(
    (outcome): Option => [outcome, describeOutcome({ outcome, pending: false }).word],
  ),
];

/** Returns the option that matches everything, followed by one for each distinct value. */
const optionsOf = (all: string, values: readonly string[], titleOf = (value: string) => value): Option[] => [
  ['', all],
  ...[...new Set(values)]
    .filter(Boolean)
    .sort()
    .map((value): Option => [value, titleOf(value)]),
];

interface Props {
  /** The app is part of the URL, because the peer applies this filter. */
  app: string;
  operations: readonly PastOperation[];
  filter: ActivityFilter;
  onChange: (filter: ActivityFilter) => void;
}

export function ActivityFilterBar({ app, operations, filter, onChange }: Props) {
  const { cluster } = useUi();
  const bind = (key: keyof ActivityFilter) => ({
    value: filter[key],
    onChange: (value: string) => onChange({ ...filter, [key]: value }),
  });
  const apps = optionsOf(t('All apps'), [
    app,
    ...cluster.apps.map(({ name }) => name),
    ...operations.map((each) => each.app),
  ]);
  const types = optionsOf(t('All types'), [filter.type, ...operations.map(operationTypeOf)], (type) =>
    capitalize(translateTerm(type)),
  );
  const users = optionsOf(t('All users'), [filter.user, ...operations.map(initiatorOf)]);
  return (
    <div class="activity-filters">
      <FilterField label={t('Filter activity')} {...bind('text')} />
      <SelectField
        isLabelHidden
        label={t('App')}
        options={apps}
        value={app}
        onChange={(name) => location.assign(linkTo('activity', name))}
      />
      <SelectField isLabelHidden label={t('Type')} options={types} {...bind('type')} />
      <SelectField isLabelHidden label={t('User')} options={users} {...bind('user')} />
      <SelectField isLabelHidden label={t('Outcome')} options={OUTCOMES} {...bind('outcome')} />
      <SelectField isLabelHidden label={t('Period')} options={PERIODS} {...bind('hours')} />
    </div>
  );
}

import { useMemo, useState } from 'preact/hooks';
import { t } from '../i18n.ts';
import { type Fetched, useFetched } from '../state.ts';
import { Segmented } from '../ui/fields.tsx';
import type { ChartSet } from './model.ts';
import type { SeriesTiming } from './series.ts';

export type TimeRange = 'hour' | 'day' | 'week';

/** With fewer ten-minute values than this, the last hour makes the better chart. */
const MIN_DAY_VALUES = 12;

interface RangedReply<Reply> extends Fetched<Reply> {
  /** Undefined until the first reply. */
  range: TimeRange | undefined;
  onSelect: (range: TimeRange) => void;
}

/** Polls a history in the selected range. The default is the day, or the hour for a short history. */
export function useRangedReply<Reply extends SeriesTiming>(
  key: string,
  load: (range: TimeRange, signal: AbortSignal) => Promise<Reply>,
  chartsOf: (reply: Reply) => ChartSet,
): RangedReply<Reply> {
  const [selected, onSelect] = useState<TimeRange>();
  const memo = useMemo<{ fitting?: TimeRange; shown?: Reply }>(() => ({}), [key]);
  const fetched = useFetched(async (signal) => {
    const range = selected ?? memo.fitting;
    if (range) return load(range, signal);
    const day = await load('day', signal);
    memo.fitting = chartsOf(day).axis.times.length < MIN_DAY_VALUES ? 'hour' : 'day';
    return memo.fitting === 'day' ? day : load('hour', signal);
  }, `${key} ${selected}`);
  // The previous range stays visible while the next one loads, so that the page does not jump.
  if (fetched.data) memo.shown = fetched.data;
  const range = memo.shown ? (selected ?? memo.fitting) : undefined;
  return { ...fetched, ...(memo.shown && !fetched.error && { data: memo.shown }), range, onSelect };
}

export function TimeRangeSwitch({ range, onSelect }: Pick<RangedReply<unknown>, 'range' | 'onSelect'>) {
  const options = [
    ['hour', t('1 h')],
    ['day', t('24 h')],
    ['week', t('7 d')],
  ] as const;
  return range ? (
    <Segmented label={t('Time range')} options={options} value={range} onChange={onSelect} />
  ) : null;
}

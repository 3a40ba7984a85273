import type { DrillLoadSeries } from '../../src/workflows/drill.ts';
import { formatCount, formatNumber, formatTimeSpan } from '../format.ts';
import { t } from '../i18n.ts';
import { Charts } from './chart.tsx';

/** Charts the requests of a drill. */
export function DrillCharts({ load: { span, requests, failed, longest } }: { load: DrillLoadSeries }) {
  const sum = (numbers: readonly number[]) => numbers.reduce((all, each) => all + each, 0);
  const all = formatCount(sum(requests), 'request');
  return (
    <>
      <p class={sum(failed) > 0 ? 'warning' : 'well'}>
        {sum(failed) === 0 ? t('{}, none failed', all) : t('{}, {} failed', all, formatNumber(sum(failed)))}
      </p>
      <Charts
        curves={[
          {
            title: t('Requests'),
            numbers: requests.map((each) => (each / span) * 1_000),
            format: (value) => t('{} per second', formatNumber(value)),
          },
          { title: t('Failed'), numbers: failed, format: formatNumber, isBad: sum(failed) > 0 },
          { title: t('Longest wait'), numbers: longest, format: (value) => `${formatNumber(value)} ms` },
        ]}
        timeOf={(at) => formatTimeSpan(at * span)}
      />
    </>
  );
}

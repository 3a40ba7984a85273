import type { DrillLoadSeries } from '../../src/workflows/drill.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { describeRequests } from './app-series.ts';
import { ChartGrid } from './chart.tsx';
import { type ChartSpec, singleLineChart } from './model.ts';
import { sumOf, toValues } from './series.ts';
import { CHART_UNITS } from './units.ts';

/** Charts the requests of a drill. */
export function DrillCharts({ load: { span, requests, failed, longest } }: { load: DrillLoadSeries }) {
  const lines = [
    { label: t('Requests'), values: toValues(requests, 1_000 / span) },
    { label: t('Failed'), values: toValues(failed, 1_000 / span), isBad: true },
  ];
  const charts: ChartSpec[] = [
    { title: t('Requests'), unit: CHART_UNITS.perSecond, lines },
    singleLineChart(t('Longest wait'), CHART_UNITS.milliseconds, longest),
  ];
  const times = requests.map((_, index) => index * span);
  const failures = sumOf(...failed);
  return (
    <div class="stack">
      <Alert tone={failures > 0 ? 'warn' : 'ok'} title={describeRequests(sumOf(...requests), failures)} />
      {times.length > 1 && <ChartGrid axis={{ times, isElapsed: true }} charts={charts} />}
    </div>
  );
}

import type { LoadsReply__Output as LoadsReply } from '../../src/generated/covey/v1/LoadsReply.ts';
import { callApi } from '../api.ts';
import { t } from '../i18n.ts';
import { Section } from '../ui/layout.tsx';
import { Loaded } from '../ui/states.tsx';
import { ChartGrid } from './chart.tsx';
import { type ChartSet, fitCharts, singleLineChart } from './model.ts';
import { toValues } from './series.ts';
import { TimeRangeSwitch, useRangedReply } from './time-range.tsx';
import { CHART_UNITS } from './units.ts';

/** Charts the load of a node. Tenants may not make its call. */
export function NodeLoadCharts({ node }: { node: string }) {
  const loads = useRangedReply(
    node,
    (range, signal) => callApi<LoadsReply>('Loads', { node, range }, signal),
    (reply) => nodeChartsOf(reply, node),
  );
  return (
    <Section title={t('Metrics')} actions={<TimeRangeSwitch {...loads} />}>
      <Loaded fetched={loads}>{(reply) => <ChartGrid {...nodeChartsOf(reply, node)} />}</Loaded>
    </Section>
  );
}

function nodeChartsOf(reply: LoadsReply, node: string): ChartSet {
  const {
    cpu = [],
    memory = [],
    store = [],
    networkKb = [],
  } = reply.nodes.find(({ name }) => name === node) ?? {};
  const percentChart = (title: string, numbers: readonly number[]) => ({
    ...singleLineChart(title, CHART_UNITS.percent, toValues(numbers)),
    top: 100,
  });
  const charts = [
    percentChart(t('CPU'), cpu),
    percentChart(t('Memory'), memory),
    percentChart(t('Disk'), store),
    singleLineChart(t('Network'), CHART_UNITS.bytesPerSecond, toValues(networkKb, 1_000)),
  ];
  return fitCharts(charts, reply);
}

import type { PastUse__Output as PastUse } from '../../src/generated/covey/v1/PastUse.ts';
import type { SiteTraffic__Output as SiteTraffic } from '../../src/generated/covey/v1/SiteTraffic.ts';
import type { TrafficReply__Output as TrafficReply } from '../../src/generated/covey/v1/TrafficReply.ts';
import { formatCount, formatNumber } from '../format.ts';
import { t } from '../i18n.ts';
import { type ChartSet, type ChartSpec, fitCharts, singleLineChart } from './model.ts';
import {
  bridgeShortGaps,
  combineSeries,
  SAMPLE_INTERVAL_MS,
  type SeriesTiming,
  type SeriesValues,
  sumOf,
  toRates,
  toValues,
} from './series.ts';
import { CHART_UNITS } from './units.ts';

/**
 * Returns the charts of an app.
 * @param options.host the selected site, or empty for all sites
 */
export function appChartsOf(reply: TrafficReply, { host = '', isMultiNode = false } = {}): ChartSet {
  const timing = { since: reply.since, intervalMs: reply.intervalMs };
  const sites = reply.sites.filter((site) => !host || site.host === host);
  return fitCharts([...siteCharts(sites, timing), ...usageCharts(reply.past, timing, isMultiNode)], timing);
}

export function describeRequests(requests: number, failed: number): string {
  const all = formatCount(requests, 'request');
  return failed === 0 ? t('{}, none failed', all) : t('{}, {} failed', all, formatNumber(failed));
}

function siteCharts(sites: readonly SiteTraffic[], timing: SeriesTiming): ChartSpec[] {
  const combine = (metric: 'requests' | 'errors' | 'slowMs', join: typeof Math.max) =>
    combineSeries(
      sites.map((site) => toValues(site[metric])),
      join,
    );
  const [requests, errors] = [combine('requests', sumOf), combine('errors', sumOf)];
  const slowMs = combine('slowMs', Math.max).map((ms, index) => (requests[index] ? ms : null));
  return [
    {
      title: t('Requests'),
      summary: describeRequests(sumOf(...requests), sumOf(...errors)),
      unit: CHART_UNITS.perSecond,
      lines: [
        { label: t('Requests'), values: toRates(requests, timing, Date.now()) },
        { label: t('5xx errors'), values: toRates(errors, timing, Date.now()), isBad: true },
      ],
    },
    singleLineChart(t('Response time, p95'), CHART_UNITS.milliseconds, slowMs),
  ];
}

function usageCharts(nodes: readonly PastUse[], timing: SeriesTiming, isMultiNode: boolean): ChartSpec[] {
  const combine = (valuesOf: (node: PastUse) => SeriesValues, join: typeof Math.max) => {
    const values = combineSeries(nodes.map(valuesOf), join);
    // After a deploy or a move, the new containers have no CPU value until their second sample.
    return timing.intervalMs === SAMPLE_INTERVAL_MS ? bridgeShortGaps(values) : values;
  };
  // In the interval of a move, both nodes report the app. A sum would count it twice.
  const total = isMultiNode ? sumOf : Math.max;
  const cpu = combine(
    (node) => (node.cpuHundredths?.length ? toValues(node.cpuHundredths, 0.01) : toValues(node.cpu)),
    total,
  );
  const memory = combine((node) => toValues(node.memoryMb, 1_000_000), total);
  const lag = combine((node) => toValues(node.lagS, 1_000), Math.max);
  return [
    { ...singleLineChart(t('CPU'), CHART_UNITS.percent, cpu), top: 1 },
    singleLineChart(t('Memory'), CHART_UNITS.bytes, memory),
    singleLineChart(
      t('Disk'),
      CHART_UNITS.bytes,
      combine((node) => toValues(node.diskMb ?? [], 1_000_000), Math.max),
    ),
    singleLineChart(t('Replica lag'), CHART_UNITS.milliseconds, lag),
  ];
}

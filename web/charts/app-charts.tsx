import { useRef, useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { TrafficReply__Output as TrafficReply } from '../../src/generated/covey/v1/TrafficReply.ts';
import { callApi } from '../api.ts';
import { formatCount, formatNumber, formatSize, formatTimeSpan } from '../format.ts';
import { t } from '../i18n.ts';
import { type Fetched, useFetched } from '../state.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Section } from '../ui/layout.tsx';
import { Charts } from './chart.tsx';
import { computeCpuPercent, createTimeLabels, toRequestRates } from './series.ts';

/** The requests to an app and the resource usage of its containers. */
export interface AppTraffic extends Fetched<TrafficReply> {
  /** The CPU usage in percent of one core, by node and service. Empty until the second sample. */
  cpu: ReadonlyMap<string, number>;
}

export function useTraffic(app: string): AppTraffic {
  const { data, error } = useFetched((signal) => callApi<TrafficReply>('Traffic', { app }, signal), app);
  const latest = useRef<{ reply?: TrafficReply; cpu: ReadonlyMap<string, number> }>({ cpu: new Map() });
  if (data && data !== latest.current.reply) {
    const before = latest.current.reply?.services ?? [];
    latest.current = { reply: data, cpu: computeCpuPercent(before, data.services) };
  }
  return { ...(data && { data }), ...(error && { error }), cpu: latest.current.cpu };
}

/** Charts the app's resource usage on a node and the age of its replica over the last 24 hours. */
export function UsageCharts({ traffic: { data }, node }: { traffic: AppTraffic; node: string }) {
  const past = data?.past.find((each) => each.node === node);
  if (!data || !past) return null;
  const curves = [
    { title: t('CPU'), numbers: past.cpu, format: (value: number) => `${formatNumber(value)} %` },
    { title: t('Memory'), numbers: past.memoryMb, format: (value: number) => formatSize(value * 1_000_000) },
    { title: t('Replica age'), numbers: past.lagS, format: (value: number) => formatTimeSpan(value * 1_000) },
  ];
  const withData = curves.filter(({ numbers }) => numbers.some((each) => each >= 0));
  return withData.length > 0 ? (
    <Charts curves={withData} timeOf={createTimeLabels(data.since, past.cpu.length)} />
  ) : null;
}

/** Charts the last 24 hours of one of the app's sites. The busiest site is the default. */
export function RequestCharts({ traffic: { data, error } }: { traffic: AppTraffic }) {
  const [selectedHost, setSelectedHost] = useState('');
  if (!data) return <ErrorAlert error={error} isNested />;
  const { sites, since, problems } = data;
  const site = sites.find(({ host }) => host === selectedHost) ?? sites[0];
  const formatRate = (value: number) =>
    value > 0 && value < 0.1
      ? t('{} per minute', formatNumber(value * 60))
      : t('{} per second', formatNumber(value));
  return (
    <>
      {sites.length > 1 && (
        <label class="which">
          <span class="unseen">{t('Site')}</span>
          <select value={site?.host} onChange={({ currentTarget }) => setSelectedHost(currentTarget.value)}>
            {sites.map(({ host }) => (
              <option key={host} value={host}>
                {host}
              </option>
            ))}
          </select>
        </label>
      )}
      {site ? (
        <Charts
          key={site.host}
          curves={[
            {
              title: t('Requests'),
              numbers: toRequestRates(site.requests, since, Date.now()),
              format: formatRate,
            },
            {
              title: t('Errors'),
              numbers: site.errors,
              isBad: site.errors.some((each) => each > 0),
              format: (value, at) =>
                t('{} of {}', formatNumber(value), formatCount(site.requests[at] ?? 0, 'request')),
            },
            {
              title: t('95th percentile response time'),
              numbers: site.slowMs.map((each, at) => ((site.requests[at] ?? 0) > 0 ? each : -1)),
              format: (value) => (value < 1_000 ? `${value} ms` : formatTimeSpan(value)),
            },
          ]}
          timeOf={createTimeLabels(since, site.requests.length)}
        />
      ) : (
        <p class="soft">{t('No requests were recorded in the last 24 hours.')}</p>
      )}
      {problems.map((text) => (
        <p key={text} class="soft">
          <InlineCode text={text} />
        </p>
      ))}
    </>
  );
}

export const AppCharts = ({ app }: { app: App }) => (
  <Section title={t('Requests')}>
    <RequestCharts traffic={useTraffic(app.name)} />
  </Section>
);

/** Returns a function that looks up the current resource usage of one of the app's services. */
export function useServiceUsage(app: string) {
  const { data } = useTraffic(app);
  return (node: string, service: string): { cpuPercent?: number; memoryBytes: number } | undefined =>
    data?.services.find((each) => each.node === node && each.service === service);
}

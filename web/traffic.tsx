import { useRef, useState } from 'preact/hooks';
import type { TrafficReply__Output as TrafficReply } from '../src/generated/covey/v1/TrafficReply.ts';
import { ask } from './api.ts';
import { Charts } from './chart.tsx';
import { cpuOf, ratesOf, timesOf } from './facts.ts';
import { InlineCode } from './inline-code.tsx';
import { t } from './say.ts';
import { type Followed, useFollowed } from './state.ts';
import { Trouble } from './trouble.tsx';
import { formatCount, length, numeral, size } from './words.ts';

/** The requests to an app and the resource usage of its containers. */
export interface Use extends Followed<TrafficReply> {
  /** The CPU usage in percent of one core, by node and service. Empty until the second sample. */
  cpu: ReadonlyMap<string, number>;
}

export function useTraffic(app: string): Use {
  const { data, error } = useFollowed((signal) => ask<TrafficReply>('Traffic', { app }, signal), app);
  const latest = useRef<{ reply?: TrafficReply; cpu: ReadonlyMap<string, number> }>({ cpu: new Map() });
  if (data && data !== latest.current.reply) {
    const before = latest.current.reply?.services ?? [];
    latest.current = { reply: data, cpu: cpuOf(before, data.services) };
  }
  return { ...(data && { data }), ...(error && { error }), cpu: latest.current.cpu };
}

/** Charts the app's resource usage on a node and the age of its replica over the last 24 hours. */
export function PastUse({ traffic: { data }, node }: { traffic: Use; node: string }) {
  const past = data?.past.find((each) => each.node === node);
  if (!data || !past) return null;
  const curves = [
    { title: t('CPU'), numbers: past.cpu, format: (value: number) => `${numeral(value)} %` },
    { title: t('Memory'), numbers: past.memoryMb, format: (value: number) => size(value * 1_000_000) },
    { title: t('Replica age'), numbers: past.lagS, format: (value: number) => length(value * 1_000) },
  ];
  const withData = curves.filter(({ numbers }) => numbers.some((each) => each >= 0));
  return withData.length > 0 ? (
    <Charts curves={withData} timeOf={timesOf(data.since, past.cpu.length)} />
  ) : null;
}

/** Charts the last 24 hours of one of the app's sites. The busiest site is the default. */
export function Requests({ traffic: { data, error } }: { traffic: Use }) {
  const [selectedHost, setSelectedHost] = useState('');
  if (!data) return <Trouble error={error} isNested />;
  const { sites, since, problems } = data;
  const site = sites.find(({ host }) => host === selectedHost) ?? sites[0];
  const formatRate = (value: number) =>
    value > 0 && value < 0.1 ? t('{} per minute', numeral(value * 60)) : t('{} per second', numeral(value));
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
            { title: t('Requests'), numbers: ratesOf(site.requests, since, Date.now()), format: formatRate },
            {
              title: t('Errors'),
              numbers: site.errors,
              isBad: site.errors.some((each) => each > 0),
              format: (value, at) =>
                t('{} of {}', numeral(value), formatCount(site.requests[at] ?? 0, 'request')),
            },
            {
              title: t('95th percentile response time'),
              numbers: site.slowMs.map((each, at) => ((site.requests[at] ?? 0) > 0 ? each : -1)),
              format: (value) => (value < 1_000 ? `${value} ms` : length(value)),
            },
          ]}
          timeOf={timesOf(since, site.requests.length)}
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

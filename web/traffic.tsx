import { useRef, useState } from 'preact/hooks';
import type { TrafficReply__Output as TrafficReply } from '../src/generated/covey/v1/TrafficReply.ts';
import { ask } from './api.ts';
import { Charts } from './chart.tsx';
import { cpuOf, ratesOf, timesOf } from './facts.ts';
import { InlineCode } from './inline-code.tsx';
import { t } from './say.ts';
import { type Followed, useFollowed } from './state.ts';
import { Trouble } from './trouble.tsx';
import { length, many, numeral, size } from './words.ts';

/** What an app was asked, and what its containers use. */
export interface Use extends Followed<TrafficReply> {
  /** Percent of a processor, by node and service; only known once it was looked at twice. */
  cpu: ReadonlyMap<string, number>;
}

export function useTraffic(app: string): Use {
  const { now, error } = useFollowed((signal) => ask<TrafficReply>('Traffic', { app }, signal), app);
  const seen = useRef<{ reply?: TrafficReply; cpu: ReadonlyMap<string, number> }>({ cpu: new Map() });
  if (now && now !== seen.current.reply) {
    const before = seen.current.reply?.services ?? [];
    seen.current = { reply: now, cpu: cpuOf(before, now.services) };
  }
  return { ...(now && { now }), ...(error && { error }), cpu: seen.current.cpu };
}

/** What the app used on a node in the last day, and how old the copy of its data was. */
export function PastUse({ use: { now }, node }: { use: Use; node: string }) {
  const past = now?.past.find((each) => each.node === node);
  if (!now || !past) return null;
  const curves = [
    { title: t('CPU'), numbers: past.cpu, say: (value: number) => `${numeral(value)} %` },
    { title: t('Memory'), numbers: past.memoryMb, say: (value: number) => size(value * 1_000_000) },
    { title: t('Replica age'), numbers: past.lagS, say: (value: number) => length(value * 1_000) },
  ];
  const known = curves.filter(({ numbers }) => numbers.some((each) => each >= 0));
  return known.length > 0 ? <Charts curves={known} timeOf={timesOf(now.since, past.cpu.length)} /> : null;
}

/** A day of each of the app's sites, one at a time: the busiest first. */
export function Requests({ use: { now, error } }: { use: Use }) {
  const [wanted, setWanted] = useState('');
  if (!now) return <Trouble error={error} isBelow />;
  const { sites, since, problems } = now;
  const site = sites.find(({ host }) => host === wanted) ?? sites[0];
  const rate = (value: number) =>
    value > 0 && value < 0.1 ? t('{} per minute', numeral(value * 60)) : t('{} per second', numeral(value));
  return (
    <>
      {sites.length > 1 && (
        <label class="which">
          <span class="unseen">{t('Site')}</span>
          <select value={site?.host} onChange={({ currentTarget }) => setWanted(currentTarget.value)}>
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
            { title: t('Requests'), numbers: ratesOf(site.requests, since, Date.now()), say: rate },
            {
              title: t('Errors'),
              numbers: site.errors,
              isBad: site.errors.some((each) => each > 0),
              say: (value, at) => t('{} of {}', numeral(value), many(site.requests[at] ?? 0, 'request')),
            },
            {
              title: t('95th percentile response time'),
              numbers: site.slowMs.map((each, at) => ((site.requests[at] ?? 0) > 0 ? each : -1)),
              say: (value) => (value < 1_000 ? `${value} ms` : length(value)),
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

import { useMemo, useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { HistoryReply__Output as HistoryReply } from '../../src/generated/covey/v1/HistoryReply.ts';
import type { ServiceUse__Output as ServiceUse } from '../../src/generated/covey/v1/ServiceUse.ts';
import type { TrafficReply__Output as TrafficReply } from '../../src/generated/covey/v1/TrafficReply.ts';
import { callApi } from '../api.ts';
import { t } from '../i18n.ts';
import { useFetched } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { SelectField } from '../ui/fields.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Section } from '../ui/layout.tsx';
import { Loaded } from '../ui/states.tsx';
import { appChartsOf } from './app-series.ts';
import { createCachedCall } from './cached-call.ts';
import { ChartGrid } from './chart.tsx';
import { markersOf } from './markers.ts';
import { computeCpuPercent, serviceKeyOf } from './series.ts';
import { type TimeRange, TimeRangeSwitch, useRangedReply } from './time-range.tsx';

/** The charts and `useServiceUsage` poll at the same moments, and share one call. */
const callTraffic = createCachedCall<TrafficReply>('Traffic', 1_000);
let chartedRange: TimeRange = 'day';

function fetchTraffic(app: string, range = chartedRange): Promise<TrafficReply> {
  chartedRange = range;
  return callTraffic({ app, range });
}

/** More than the number of operations that are stored for an app. */
const HISTORY_LIMIT = 100;

/** Charts the requests to an app and its resource usage, with markers for its deploys and moves. */
export function AppCharts({ app }: { app: App }) {
  const { name } = app;
  const traffic = useRangedReply(name, (range) => fetchTraffic(name, range), appChartsOf);
  // If this call fails, only the markers are missing. The Deployments tab shows the error.
  const history = useFetched(
    (signal) => callApi<HistoryReply>('History', { app: name, limit: HISTORY_LIMIT }, signal),
    name,
  );
  const [selectedHost, setHost] = useState('');
  const hosts = traffic.data?.sites.map((site) => site.host).toSorted() ?? [];
  const host = hosts.includes(selectedHost) ? selectedHost : '';
  const options = ['', ...hosts].map((each) => [each, each || t('All sites')] as const);
  const actions = (
    <>
      {hosts.length > 1 && (
        <SelectField label={t('Site')} isLabelHidden options={options} value={host} onChange={setHost} />
      )}
      <TimeRangeSwitch {...traffic} />
    </>
  );
  const hasOnlyUsage = app.urls.length > 0 && hosts.length === 0 && Boolean(traffic.data?.past.length);
  return (
    <Section
      title={t('Metrics')}
      description={hasOnlyUsage && t('No requests in this period.')}
      actions={actions}
    >
      <MissingNodes problems={traffic.data?.problems ?? []} />
      <Loaded fetched={traffic}>
        {(reply) => (
          <ChartGrid
            {...appChartsOf(reply, { host, isMultiNode: app.balanced.length > 1 })}
            markers={markersOf(history.data?.operations ?? [])}
          />
        )}
      </Loaded>
    </Section>
  );
}

const MissingNodes = ({ problems }: { problems: readonly string[] }) =>
  problems.length > 0 ? (
    <Alert tone="warn" title={t('The data of some nodes is missing.')}>
      {problems.map((text) => (
        <p key={text} class="muted">
          <InlineCode text={text} />
        </p>
      ))}
    </Alert>
  ) : null;

interface ServiceUsage {
  /** In percent of one core. Absent until the second poll. */
  cpuPercent?: number;
  memoryBytes: number;
}

/**
 * Returns a function that looks up the current resource usage of one of the app's services.
 * `AppCharts` shows the errors of the call.
 */
export function useServiceUsage(app: string): (node: string, service: string) => ServiceUsage | undefined {
  const previous = useMemo<{ services: readonly ServiceUse[] }>(() => ({ services: [] }), [app]);
  const { data } = useFetched(async () => {
    const { services } = await fetchTraffic(app);
    const cpu = computeCpuPercent(previous.services, services);
    previous.services = services;
    return { services, cpu };
  }, app);
  return (node, service) => {
    const key = serviceKeyOf({ node, service });
    const usage = data?.services.find((each) => serviceKeyOf(each) === key);
    const cpuPercent = data?.cpu.get(key);
    return usage && { memoryBytes: usage.memoryBytes, ...(cpuPercent !== undefined && { cpuPercent }) };
  };
}

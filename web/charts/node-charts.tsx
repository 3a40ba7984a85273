import { useEffect, useState } from 'preact/hooks';
import type { LoadsReply__Output as LoadsReply } from '../../src/generated/covey/v1/LoadsReply.ts';
import type { PastLoad__Output as PastLoad } from '../../src/generated/covey/v1/PastLoad.ts';
import { type ApiError, callApi } from '../api.ts';
import { formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { Charts } from './chart.tsx';
import { createTimeLabels } from './series.ts';

/** The refresh interval. The data gains one value every ten minutes. */
const REFRESH_MS = 60_000;

/** The last reply. It covers all nodes, so every open chart shares it. */
let cached: { at: number; reply: Promise<LoadsReply> } | undefined;
function fetchLoads(): Promise<LoadsReply> {
  if (cached && Date.now() - cached.at < REFRESH_MS) return cached.reply;
  cached = { at: Date.now(), reply: callApi<LoadsReply>('Loads') };
  cached.reply.catch(() => {
    cached = undefined;
  });
  return cached.reply;
}

/** Charts the load of a node over the last 24 hours. */
export function NodeLoadCharts({ node }: { node: string }) {
  const [history, setHistory] = useState<{ since: number; load: PastLoad | undefined }>();
  const [error, setError] = useState<ApiError>();
  useEffect(() => {
    const refresh = () =>
      fetchLoads().then(({ nodes, since }) => {
        setHistory({ since, load: nodes.find(({ name }) => name === node) });
        setError(undefined);
      }, setError);
    void refresh();
    const timer = setInterval(() => document.hidden || refresh(), REFRESH_MS);
    return () => clearInterval(timer);
  }, [node]);
  if (history && !history.load) return <p class="soft">{t('No data for this node yet.')}</p>;
  const curve = (title: string, numbers: readonly number[]) => ({
    title,
    numbers,
    top: 100,
    format: (value: number) => `${value} %`,
  });
  return (
    <>
      <ErrorAlert error={error} />
      {history?.load && (
        <Charts
          curves={[
            curve(t('CPU'), history.load.cpu),
            curve(t('Memory'), history.load.memory),
            curve(t('Disk'), history.load.store),
            {
              title: t('Network'),
              numbers: history.load.networkKb,
              format: (value) => t('{} per second', formatSize(value * 1_000)),
            },
          ]}
          timeOf={createTimeLabels(history.since, history.load.cpu.length)}
        />
      )}
    </>
  );
}

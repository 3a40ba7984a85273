import { useEffect, useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { LogsEvent__Output as LogsEvent } from '../../src/generated/covey/v1/LogsEvent.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { type ApiError, streamApi } from '../api.ts';
import { appTitleOf, formatCount, formatDateTime, formatNumber } from '../format.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Section } from '../ui/layout.tsx';
import { Table } from '../ui/table.tsx';

/**
 * The number of lines to search per container, and of apps to search at once. A browser allows only
 * six connections per host.
 */
const [TAIL_LINES, CONCURRENT_APPS] = [1_000, 3];
/** The search stops at this many matches. The user can add words to narrow it. */
const MAX_MATCHES = 200;

interface Line {
  app: App;
  at: number;
  service: string;
  text: string;
}

/** Searches the logs of all apps when the user clicks the button. */
export function LogSearch({ words, apps }: { words: readonly string[]; apps: readonly App[] }) {
  const [isStarted, setIsStarted] = useState(false);
  const [lines, setLines] = useState<readonly Line[]>([]);
  const [searchedApps, setSearchedApps] = useState(0);
  const [failures, setFailures] = useState<readonly string[]>([]);
  useEffect(() => {
    if (!isStarted) return;
    const controller = new AbortController();
    const { signal } = controller;
    const queue = [...apps];
    let count = 0;
    const searchQueuedApps = async () => {
      for (let app = queue.shift(); app && count < MAX_MATCHES && !signal.aborted; app = queue.shift()) {
        try {
          const found = await searchLogs(app, words, signal);
          count += found.length;
          if (found.length > 0) setLines((before) => [...before, ...found].slice(0, MAX_MATCHES));
        } catch (thrown) {
          const { name } = app;
          if (!signal.aborted)
            setFailures((before) => [...before, `${name}: ${(thrown as ApiError).message}`]);
        }
        if (!signal.aborted) setSearchedApps((before) => before + 1);
      }
    };
    for (let at = 0; at < CONCURRENT_APPS; at += 1) void searchQueuedApps();
    return () => controller.abort();
  }, [isStarted]);
  const isFinished = searchedApps === apps.length || lines.length === MAX_MATCHES;
  const progress = t(
    '{} found in the logs of {} of {}',
    formatCount(lines.length, 'line'),
    formatNumber(searchedApps),
    formatCount(apps.length, 'app'),
  );
  return (
    <Section
      title={t('Logs')}
      description={<span role="status">{isStarted && `${progress}${isFinished ? '' : '…'}`}</span>}
      actions={!isStarted && <Button onClick={() => setIsStarted(true)}>{t('Search the logs')}</Button>}
    >
      {lines.length > 0 && <LineTable lines={lines} />}
      {failures.map((text) => (
        <Alert key={text} tone="warn" title={<InlineCode text={text} />} />
      ))}
    </Section>
  );
}

const LineTable = ({ lines }: { lines: readonly Line[] }) => (
  <Table
    label={t('Logs')}
    rows={lines}
    keyOf={(line) => String(lines.indexOf(line))}
    columns={[
      {
        title: t('App'),
        width: '20%',
        cell: ({ app, service }) => (
          <>
            <a href={appLinkOf(app.name, 'logs', service)}>{appTitleOf(app)}</a>
            <small>{service}</small>
          </>
        ),
      },
      { title: t('Line'), cell: ({ text }) => <code class="multiline">{text}</code> },
      { title: t('Time'), from: 'medium', kind: 'number', cell: ({ at }) => formatDateTime(at) },
    ]}
  />
);

/**
 * Returns the matching log lines of an app. A line must contain at least one of the words. The
 * other words may match the app or the service instead.
 */
async function searchLogs(app: App, words: readonly string[], signal: AbortSignal): Promise<Line[]> {
  const found: Line[] = [];
  const appText = `${app.name} ${app.urls.join(' ')}`.toLowerCase();
  const request = { app: app.name, tail: TAIL_LINES };
  for await (const { line, service, time } of streamApi<LogsEvent>('Logs', request, signal)) {
    const text = String(line); // The server has already decoded the bytes.
    const lower = text.toLowerCase();
    const hasWord = words.some((word) => lower.includes(word));
    if (hasWord && words.every((word) => `${appText} ${service} ${lower}`.includes(word)))
      found.push({ app, at: Date.parse(time), service, text });
  }
  return found;
}

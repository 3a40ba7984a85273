import { useEffect, useRef, useState } from 'preact/hooks';
import type { LogsEvent__Output as LogsEvent } from '../../src/generated/covey/v1/LogsEvent.ts';
import type { ApiError } from '../api.ts';
import { locale, t } from '../i18n.ts';
import { followStream } from '../state.ts';
import { ErrorAlert } from '../ui/alert.tsx';

interface Line {
  id: number;
  service: string;
  time: string;
  text: string;
  isError: boolean;
}

/** Older lines are dropped, because the page is not an archive. */
const MAX_LINES = 1_000;
/** Lines arrive in bursts, so they are collected for this time and rendered together. */
const BATCH_MS = 250;
const timeFormat = new Intl.DateTimeFormat(locale, { timeStyle: 'medium' });

/** Shows the live output of an app's containers. */
export function LogsTab({ app: { name: app } }: { app: { name: string } }) {
  const [lines, setLines] = useState<readonly Line[]>([]);
  const [filter, setFilter] = useState('');
  const [error, setError] = useState<ApiError>();
  const box = useRef<HTMLElement>(null);
  const isAtEnd = useRef(true);
  useEffect(() => {
    const controller = new AbortController();
    let pending: Line[] = [];
    let count = 0;
    let isNewStream = true;
    const flush = () => {
      const added = pending;
      if (added.length === 0) return;
      const isFirst = isNewStream;
      pending = [];
      isNewStream = false;
      setError(undefined);
      setLines((current) => [...(isFirst ? [] : current), ...added].slice(-MAX_LINES));
    };
    void followStream<LogsEvent>(
      { path: 'Logs', request: { app, follow: true, tail: 200 }, signal: controller.signal },
      {
        // A new stream repeats the last lines, so its first batch replaces the displayed ones.
        start: () => {
          pending = [];
          isNewStream = true;
        },
        reply: ({ service, line, stream, time: at }) => {
          if (pending.length === 0) setTimeout(flush, BATCH_MS);
          count += 1;
          pending.push({
            id: count,
            service,
            isError: stream === 'STDERR',
            time: timeFormat.format(Date.parse(at)),
            text: String(line), // The server has already decoded the bytes.
          });
        },
        end: setError,
      },
    );
    return () => controller.abort();
  }, [app]);
  useEffect(() => {
    if (isAtEnd.current && box.current) box.current.scrollTop = box.current.scrollHeight;
  }, [lines, filter]);
  const needle = filter.toLowerCase();
  const shown = lines.filter(({ text, service }) => `${service} ${text}`.toLowerCase().includes(needle));
  return (
    <>
      <label class="filter">
        <span class="unseen">{t('Filter lines')}</span>
        <input
          type="search"
          placeholder={t('Filter lines')}
          value={filter}
          onInput={({ currentTarget }) => setFilter(currentTarget.value)}
        />
      </label>
      <ErrorAlert error={error} isNested />
      <section
        class="log"
        ref={box}
        // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users need the focus to scroll
        tabIndex={0}
        aria-label={t('Logs')}
        onScroll={({ currentTarget: { scrollTop, scrollHeight, clientHeight } }) => {
          isAtEnd.current = scrollHeight - scrollTop - clientHeight < 20;
        }}
      >
        {shown.map(({ id, service, time: at, text, isError }) => (
          <p key={id} class={isError ? 'error' : ''}>
            <span>
              {at} {service}
            </span>{' '}
            {text}
          </p>
        ))}
      </section>
    </>
  );
}

import { useEffect, useRef, useState } from 'preact/hooks';
import type { LogsEvent__Output as LogsEvent } from '../src/generated/covey/v1/LogsEvent.ts';
import type { Refusal } from './api.ts';
import { locale, t } from './say.ts';
import { follow } from './state.ts';
import { Trouble } from './trouble.tsx';

interface Line {
  id: number;
  service: string;
  time: string;
  text: string;
  isError: boolean;
}

/** Older lines go: the page is no archive. */
const MOST = 1_000;
/** Many lines come at once: they are shown together, in milliseconds. */
const TOGETHER = 250;
const time = new Intl.DateTimeFormat(locale, { timeStyle: 'medium' });

/** What the containers of an app write, as it comes. */
export function Logs({ app }: { app: string }) {
  const [lines, setLines] = useState<readonly Line[]>([]);
  const [wanted, setWanted] = useState('');
  const [error, setError] = useState<Refusal>();
  const box = useRef<HTMLElement>(null);
  const isAtEnd = useRef(true);
  useEffect(() => {
    const ended = new AbortController();
    let fresh: Line[] = [];
    let count = 0;
    let isNew = true;
    const show = () => {
      const added = fresh;
      if (added.length === 0) return;
      const isFirst = isNew;
      fresh = [];
      isNew = false;
      setError(undefined);
      setLines((now) => [...(isFirst ? [] : now), ...added].slice(-MOST));
    };
    void follow<LogsEvent>(
      { path: 'Logs', request: { app, follow: true, tail: 200 }, signal: ended.signal },
      {
        // It begins with the last lines again: those that are there go when the first one comes.
        begin: () => {
          fresh = [];
          isNew = true;
        },
        reply: ({ service, line, stream, time: at }) => {
          if (fresh.length === 0) setTimeout(show, TOGETHER);
          count += 1;
          fresh.push({
            id: count,
            service,
            isError: stream === 'STDERR',
            time: time.format(Date.parse(at)),
            text: String(line), // the server makes text of its bytes
          });
        },
        end: setError,
      },
    );
    return () => ended.abort();
  }, [app]);
  useEffect(() => {
    if (isAtEnd.current && box.current) box.current.scrollTop = box.current.scrollHeight;
  }, [lines, wanted]);
  const word = wanted.toLowerCase();
  const shown = lines.filter(({ text, service }) => `${service} ${text}`.toLowerCase().includes(word));
  return (
    <>
      <label class="filter">
        <span class="unseen">{t('Filter lines')}</span>
        <input
          type="search"
          placeholder={t('Filter lines')}
          value={wanted}
          onInput={({ currentTarget }) => setWanted(currentTarget.value)}
        />
      </label>
      <Trouble error={error} isBelow />
      <section
        class="log"
        ref={box}
        // biome-ignore lint/a11y/noNoninteractiveTabindex: who has no mouse scrolls it by keys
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

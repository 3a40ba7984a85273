import { useEffect, useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { LogsEvent__Output as LogsEvent } from '../../src/generated/covey/v1/LogsEvent.ts';
import { type Refusal, stream } from '../api.ts';
import { InlineCode } from '../inline-code.tsx';
import { t } from '../say.ts';
import { many, moment, numeral, pageOf, titleOf } from '../words.ts';

/** The last lines of each container, and so many apps at a time: a browser has six connections. */
const [LINES, APPS] = [1_000, 3];
/** Once so many are found it ends: who wants others says more words. */
const MOST = 200;

interface Line {
  app: App;
  at: number;
  service: string;
  text: string;
}

/** Looks through the logs of all apps, once somebody wants that. */
export function FoundInLogs({ words, apps }: { words: readonly string[]; apps: readonly App[] }) {
  const [isWanted, setIsWanted] = useState(false);
  const [lines, setLines] = useState<readonly Line[]>([]);
  const [looked, setLooked] = useState(0);
  const [silent, setSilent] = useState<readonly string[]>([]);
  useEffect(() => {
    if (!isWanted) return;
    const ended = new AbortController();
    const { signal } = ended;
    const rest = [...apps];
    let count = 0;
    const look = async () => {
      for (let app = rest.shift(); app && count < MOST && !signal.aborted; app = rest.shift()) {
        try {
          const found = await linesOf(app, words, signal);
          count += found.length;
          if (found.length > 0) setLines((before) => [...before, ...found].slice(0, MOST));
        } catch (thrown) {
          const { name } = app;
          if (!signal.aborted) setSilent((before) => [...before, `${name}: ${(thrown as Refusal).message}`]);
        }
        if (!signal.aborted) setLooked((before) => before + 1);
      }
    };
    for (let at = 0; at < APPS; at += 1) void look();
    return () => ended.abort();
  }, [isWanted]);
  const isOver = looked === apps.length || lines.length === MOST;
  return (
    <section class="sheet" aria-label={t('Logs')}>
      <header class="title">
        <h2>{t('Logs')}</h2>
        {!isWanted && (
          <button type="button" onClick={() => setIsWanted(true)}>
            {t('Search the logs')}
          </button>
        )}
      </header>
      {isWanted && (
        <>
          <p role="status" class="soft">
            {t(
              '{} found in the logs of {} of {}',
              many(lines.length, 'line'),
              numeral(looked),
              many(apps.length, 'app'),
            )}
            {!isOver && '…'}
          </p>
          <ul class="history">
            {lines.map(({ app, at, service, text }, index) => (
              <li key={index}>
                <time dateTime={new Date(at).toISOString()}>{moment(at)}</time>
                <span>
                  <a href={pageOf(app.name)}>{titleOf(app)}</a> {service}: <code>{text}</code>
                </span>
              </li>
            ))}
          </ul>
          {silent.map((text) => (
            <p key={text} class="soft multiline">
              <InlineCode text={text} />
            </p>
          ))}
        </>
      )}
    </section>
  );
}

/** Each line has one of the words at least; the others may be of its app or service. */
async function linesOf(app: App, words: readonly string[], signal: AbortSignal): Promise<Line[]> {
  const found: Line[] = [];
  const about = `${app.name} ${titleOf(app)}`.toLowerCase();
  const request = { app: app.name, tail: LINES };
  for await (const { line, service, time } of stream<LogsEvent>('Logs', request, signal)) {
    const text = String(line); // the server makes text of its bytes
    const lower = text.toLowerCase();
    const isIts = words.some((word) => lower.includes(word));
    if (isIts && words.every((word) => `${about} ${service} ${lower}`.includes(word)))
      found.push({ app, at: Date.parse(time), service, text });
  }
  return found;
}

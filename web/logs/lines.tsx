import { ArrowUp } from 'lucide';
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { locale, t } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { classes } from '../ui/classes.ts';
import { type LogSpan, splitIntoSpans } from './ansi.ts';
import type { LogLine } from './buffer.ts';

/** One page of the log is rendered at first, so that a flood costs the same as a full page. */
const [PAGE_LINES, PAGE_CHARACTERS] = [300, 100_000];

/** The distance from the bottom within which the log still follows new lines. */
const FOLLOW_MARGIN_PX = 24;

const timeFormat = new Intl.DateTimeFormat(locale, { timeStyle: 'medium' });

function lastPages(lines: readonly LogLine[], pages: number): readonly LogLine[] {
  const last = lines.slice(-pages * PAGE_LINES);
  let remaining = pages * PAGE_CHARACTERS;
  const first = last.findLastIndex(({ line }) => {
    remaining -= line.length;
    return remaining < 0;
  });
  return last.slice(Math.max(0, first));
}

interface Props {
  lines: readonly LogLine[];
  search: RegExp | undefined;
  /** The length of the longest service name. */
  serviceWidth: number;
  isFollowing: boolean;
  onScrolled: (isAtEnd: boolean) => void;
  /** Shown if there are no lines. */
  children: ComponentChildren;
}

export function LogLines({ lines, search, serviceWidth, isFollowing, onScrolled, children }: Props) {
  const box = useRef<HTMLElement>(null);
  const [pages, setPages] = useState(1);
  // The box is a reversed column, so position 0 is its end, and earlier lines do not move the view.
  useLayoutEffect(() => box.current?.scrollTo(0, 0), [search]);
  useLayoutEffect(() => {
    if (!isFollowing) return;
    box.current?.scrollTo(0, 0);
    setPages(1);
  }, [isFollowing]);
  // Preact skips an element that it has already rendered.
  const rendered = useMemo(() => new WeakMap<LogLine, VNode>(), [search]);
  const rows = lastPages(lines, pages).map((line) => {
    const row = rendered.get(line) ?? <Line key={line.id} line={line} search={search} />;
    rendered.set(line, row);
    return row;
  });
  return (
    <section
      class="log-lines"
      ref={box}
      // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users need the focus to scroll
      tabIndex={0}
      aria-label={t('Logs')}
      style={{ '--service-width': `${serviceWidth}ch` }}
      onScroll={({ currentTarget }) => onScrolled(currentTarget.scrollTop > -FOLLOW_MARGIN_PX)}
    >
      <div>
        {rows.length < lines.length && (
          <Button isSmall icon={ArrowUp} onClick={() => setPages(pages + 1)}>
            {t('Show earlier lines')}
          </Button>
        )}
        {rows.length > 0 ? rows : children}
      </div>
    </section>
  );
}

const Line = ({
  line: { time, service, container, stream, line },
  search,
}: {
  line: LogLine;
  search: RegExp | undefined;
}) => (
  <p class={classes('log-line', stream === 'STDERR' && 'stderr')}>
    <time dateTime={time} title={time}>
      {timeFormat.format(Date.parse(time) || 0)}
    </time>{' '}
    <span class="log-service truncate" title={container}>
      {service}
    </span>{' '}
    <samp>{splitIntoSpans(line, search).map(renderSpan)}</samp>
  </p>
);

function renderSpan({ text, color, background, decorations, isMatch }: LogSpan) {
  if (isMatch) return <mark>{text}</mark>;
  if (!color && !background && decorations.length === 0) return text;
  return (
    <span
      data-ansi={classes(...decorations, Boolean(color) && 'color', Boolean(background) && 'background')}
      style={{ '--color': color && `rgb(${color})`, '--background': background && `rgb(${background})` }}
    >
      {text}
    </span>
  );
}

import type { RefObject } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';

/** A shorter table is rendered completely, so that the browser's search finds every row. */
const MIN_WINDOWED_ROWS = 100;

/** The rows rendered beyond each edge of the window, so that Tab always finds a next row. */
const OVERSCAN_ROWS = 8;

/**
 * Returns the range of rows that are in or near the browser window.
 * @param rowHeightRem the height of every row; without it, the range contains all rows
 */
export function useRowWindow(
  body: RefObject<HTMLElement | null>,
  count: number,
  rowHeightRem: number | undefined,
): { start: number; end: number } {
  const isWindowed = rowHeightRem !== undefined && count >= MIN_WINDOWED_ROWS;
  const [first, setFirst] = useState(0);
  const [size, setSize] = useState(OVERSCAN_ROWS);
  useLayoutEffect(() => {
    if (!isWindowed) return;
    const rowPx = rowHeightRem * Number.parseFloat(getComputedStyle(document.documentElement).fontSize);
    const update = () => {
      const top = body.current?.getBoundingClientRect().top ?? 0;
      setFirst(Math.max(0, Math.floor(-top / rowPx) - OVERSCAN_ROWS));
      setSize(Math.ceil(innerHeight / rowPx) + 2 * OVERSCAN_ROWS);
    };
    update();
    const listening = new AbortController();
    for (const type of ['scroll', 'resize']) addEventListener(type, update, { signal: listening.signal });
    return () => listening.abort();
  }, [isWindowed]);
  if (!isWindowed) return { start: 0, end: count };
  const start = Math.max(0, Math.min(first, count - size));
  return { start, end: Math.min(count, start + size) };
}

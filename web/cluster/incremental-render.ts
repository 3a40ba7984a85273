import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

/** Rendering this many items should fit into a frame of 16 ms. */
const ITEMS_PER_FRAME = 2;

export interface IncrementalItem {
  key: string;
  /** A hidden item may stay in the DOM, because removing and reinserting many elements is slow. */
  isShown: boolean;
}

/**
 * Renders a long list a few items per frame, so that typing and scrolling never wait for all of it.
 * Each item keeps its previous element until its turn.
 * @param items pass a different array to render the items again
 */
export function useIncrementalRender<Item extends IncrementalItem>(
  items: readonly Item[],
  render: (item: Item) => VNode,
): ReadonlyMap<string, VNode> {
  const work = useRef<{ items?: readonly Item[]; rendered: Map<string, VNode>; pending: readonly Item[] }>({
    rendered: new Map(),
    pending: [],
  });
  const { current } = work;
  if (current.items !== items) {
    const keys = new Set(items.map(({ key }) => key));
    const rendered = new Map([...current.rendered].filter(([key]) => keys.has(key)));
    Object.assign(current, { items, rendered, pending: items.filter(({ isShown }) => isShown) });
  }
  for (const item of current.pending.slice(0, ITEMS_PER_FRAME)) current.rendered.set(item.key, render(item));
  current.pending = current.pending.slice(ITEMS_PER_FRAME);
  const [, setFrameCount] = useState(0);
  useLayoutEffect(() => {
    if (current.pending.length === 0) return;
    const frame = requestAnimationFrame(() => setFrameCount((count) => count + 1));
    return () => cancelAnimationFrame(frame);
  });
  return current.rendered;
}

import { EVENT_ID, type Event, getScalarValue, parseEvents } from 'js-yaml';
import { CoveyError } from '../../lib/errors.ts';

/** A value as somebody wrote it in a YAML file, and the line where it begins. */
export type Place =
  | { readonly kind: 'text'; readonly line: number; readonly text: string }
  | { readonly kind: 'list'; readonly line: number; readonly items: readonly Place[] }
  | { readonly kind: 'map'; readonly line: number; readonly pairs: readonly Pair[] };

export interface Pair {
  readonly key: string;
  readonly line: number;
  readonly value: Place;
}

/** Tags that change no text. `!!binary` would: compose reads `!!binary ZW52X2ZpbGU=` as a key. */
const TAGS = /^(!reset|!override|!!(str|int|float|bool|null|map|seq|merge))$/;

/**
 * All documents of a compose file. What compose could read in another way than this is an error.
 * @throws CoveyError `invalid` with the line, and what to write in its place
 */
export function readPlaces(source: string): Place[] {
  const lines = [0, ...[...source.matchAll(/\n/g)].map(({ index }) => index + 1)];
  const lineOf = (offset: number): number => {
    let [low, high] = [1, lines.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((lines[middle] ?? 0) <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  const fail = (offset: number, what: string, hint: string) =>
    new CoveyError('invalid', `${lineOf(offset)}: ${what}`, { hint });
  // To compose these end a line, and with it a comment; to YAML 1.2 they do not.
  const strange = /\r(?!\n)|[\u0085\u2028\u2029]|(?!^)\ufeff/.exec(source);
  if (strange)
    throw fail(
      strange.index,
      'the line contains an unsupported line break or byte order mark',
      'Remove that character, and end lines with "\\n".',
    );
  let events: Event[];
  try {
    events = parseEvents(source, {});
  } catch (cause) {
    const message = (cause instanceof Error ? cause.message : String(cause)).split('\n', 1)[0];
    const line = /\((\d+):\d+\)/.exec(message ?? '')?.[1] ?? '1';
    throw new CoveyError('invalid', `${line}: invalid YAML: ${message}`, {
      cause,
      hint: 'Correct the syntax.',
    });
  }
  const anchors = new Map<string, Place>();
  const documents: Place[] = [];
  /** What has begun and not ended, the innermost last. */
  const open: { event: Event; items: Place[] }[] = [];
  const add = (event: Extract<Event, { tagStart: number }>, place: Place) => {
    const tag = event.tagStart < 0 ? '' : source.slice(event.tagStart, event.tagEnd);
    if (tag !== '' && !TAGS.test(tag))
      throw fail(
        event.tagStart,
        `the tag ${tag} is not allowed for tenants`,
        'Write the value without the tag.',
      );
    // Only when it has ended: so nothing contains itself.
    if (event.anchorStart >= 0) anchors.set(source.slice(event.anchorStart, event.anchorEnd), place);
    open.at(-1)?.items.push(place);
  };
  for (const [index, event] of events.entries()) {
    if (event.type === EVENT_ID.DOCUMENT) {
      if (event.directives.some(({ kind }) => kind === 'tag'))
        throw fail(0, '%TAG is not allowed for tenants', 'Remove it.');
      anchors.clear();
      open.push({ event, items: documents });
    } else if (event.type === EVENT_ID.ALIAS) {
      const name = source.slice(event.anchorStart, event.anchorEnd);
      const found = anchors.get(name);
      if (!found)
        throw fail(
          event.anchorStart,
          `the alias *${name} has no preceding anchor`,
          `Define the anchor &${name} before the alias.`,
        );
      open.at(-1)?.items.push(found);
    } else if (event.type === EVENT_ID.SCALAR) {
      // Where nothing is written it is on the line of its key.
      const start = event.valueStart < 0 ? (events[index - 1] ?? event) : event;
      add(event, { kind: 'text', line: lineOf(startOf(start)), text: getScalarValue(source, event) });
    } else if (event.type === EVENT_ID.POP) {
      const { event: begun, items = [] } = open.pop() ?? {};
      if (begun?.type === EVENT_ID.SEQUENCE) add(begun, { kind: 'list', line: lineOf(begun.start), items });
      if (begun?.type === EVENT_ID.MAPPING)
        add(begun, { kind: 'map', line: lineOf(begun.start), pairs: paired(items) });
    } else {
      open.push({ event, items: [] });
    }
  }
  return documents;
}

/** Keys and values take turns. */
function paired(items: readonly Place[]): Pair[] {
  return items.flatMap((key, index) => {
    const value = items[index + 1];
    if (index % 2 === 1 || value === undefined) return [];
    return [{ key: key.kind === 'text' ? key.text : '', line: key.line, value }];
  });
}

function startOf(event: Event): number {
  if ('valueStart' in event && event.valueStart >= 0) return event.valueStart;
  if ('start' in event) return event.start;
  return 'anchorStart' in event ? event.anchorStart : 0;
}

/**
 * All pairs of that key, the one that counts first: its own, then those that are merged by `<<`.
 * Each map is looked at once, however often aliases bring it in.
 */
export function pairsOf(place: Place | undefined, key?: string, seen = new Set<Place>()): Pair[] {
  if (place?.kind !== 'map' || seen.has(place)) return [];
  seen.add(place);
  const own = place.pairs.filter((pair) => pair.key !== '<<' && (key === undefined || pair.key === key));
  const merged = place.pairs.filter((pair) => pair.key === '<<').map(({ value }) => value);
  const maps = merged.flatMap((value) => (value.kind === 'list' ? value.items : [value]));
  return [...own, ...maps.flatMap((map) => pairsOf(map, key, seen))];
}

/** Whether a text stands anywhere in a value. */
export function holds(place: Place, text: string, seen = new Set<Place>()): boolean {
  if (seen.has(place)) return false;
  seen.add(place);
  if (place.kind === 'text') return place.text.includes(text);
  if (place.kind === 'list') return place.items.some((item) => holds(item, text, seen));
  return place.pairs.some(({ key, value }) => key === text || holds(value, text, seen));
}

import { EVENT_ID, type Event, getScalarValue, parseEvents } from 'js-yaml';
import { withStrictIndentation } from '../../lib/compose-yaml.ts';
import { CoveyError } from '../../lib/errors.ts';

/** A value as written in a YAML file, with the line on which it starts. */
export type YamlNode =
  | { readonly kind: 'text'; readonly line: number; readonly text: string }
  | { readonly kind: 'list'; readonly line: number; readonly items: readonly YamlNode[] }
  | { readonly kind: 'map'; readonly line: number; readonly pairs: readonly YamlPair[] };

export interface YamlPair {
  readonly key: string;
  readonly line: number;
  readonly value: YamlNode;
}

/**
 * Tags that do not change the text. `!!binary` does: compose reads `!!binary ZW52X2ZpbGU=` as a
 * key.
 */
const TAGS = /^(!reset|!override|!!(str|int|float|bool|null|map|seq|merge))$/;

/** The error for a line of a YAML file. Its message is `LINE: WHAT`. */
export class YamlLineError extends CoveyError {
  readonly line: number;
  readonly what: string;

  constructor(line: number, what: string, options: { cause?: unknown; hint: string }) {
    super('invalid', `${line}: ${what}`, options);
    this.line = line;
    this.what = what;
  }
}

/**
 * Parses all documents of a compose file. Anything that compose could read differently is an error.
 * @throws YamlLineError
 */
export function parseYamlNodes(written: string): YamlNode[] {
  const source = withStrictIndentation(written);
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
    new YamlLineError(lineOf(offset), what, { hint });
  // Compose treats these characters as line breaks, which end a comment. YAML 1.2 does not.
  const unsupported = /\r(?!\n)|[\u0085\u2028\u2029]|(?!^)\ufeff/.exec(source);
  if (unsupported)
    throw fail(
      unsupported.index,
      'the line contains an unsupported line break or byte order mark',
      'Remove that character, and end lines with "\\n".',
    );
  let events: Event[];
  try {
    events = parseEvents(source, {});
  } catch (cause) {
    const message = (cause instanceof Error ? cause.message : String(cause)).split('\n', 1)[0];
    const line = /\((\d+):\d+\)/.exec(message ?? '')?.[1] ?? '1';
    throw new YamlLineError(Number(line), `invalid YAML: ${message}`, { cause, hint: 'Correct the syntax.' });
  }
  const anchors = new Map<string, YamlNode>();
  const documents: YamlNode[] = [];
  /** The stack of open documents and collections, innermost last. */
  const open: { event: Event; items: YamlNode[] }[] = [];
  const add = (event: Extract<Event, { tagStart: number }>, node: YamlNode) => {
    const tag = event.tagStart < 0 ? '' : source.slice(event.tagStart, event.tagEnd);
    if (tag !== '' && !TAGS.test(tag))
      throw fail(
        event.tagStart,
        `the tag ${tag} is not allowed for tenants`,
        'Write the value without the tag.',
      );
    const anchor = event.anchorStart < 0 ? undefined : source.slice(event.anchorStart, event.anchorEnd);
    // The loader renames variables in the text, which could give two anchors the same name.
    if (anchor?.includes('$'))
      throw fail(event.anchorStart, `the anchor &${anchor} contains "$"`, 'Rename the anchor.');
    // An anchor is registered only once its node is complete, so no node can contain itself.
    if (anchor !== undefined) anchors.set(anchor, node);
    open.at(-1)?.items.push(node);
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
      // An empty value is on the line of its key.
      const start = event.valueStart < 0 ? (events[index - 1] ?? event) : event;
      add(event, { kind: 'text', line: lineOf(startOf(start)), text: getScalarValue(source, event) });
    } else if (event.type === EVENT_ID.POP) {
      const { event: opening, items = [] } = open.pop() ?? {};
      if (opening?.type === EVENT_ID.SEQUENCE)
        add(opening, { kind: 'list', line: lineOf(opening.start), items });
      if (opening?.type === EVENT_ID.MAPPING)
        add(opening, { kind: 'map', line: lineOf(opening.start), pairs: toPairs(items) });
    } else {
      open.push({ event, items: [] });
    }
  }
  return documents;
}

/** Groups alternating keys and values into pairs. */
function toPairs(items: readonly YamlNode[]): YamlPair[] {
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
 * Returns a map's pairs with the given key, in order of precedence: its own, then those merged with
 * `<<`. Each map is visited once, however many aliases refer to it.
 */
export function yamlPairsOf(
  node: YamlNode | undefined,
  key?: string,
  seen = new Set<YamlNode>(),
): YamlPair[] {
  if (node?.kind !== 'map' || seen.has(node)) return [];
  seen.add(node);
  const own = node.pairs.filter((pair) => pair.key !== '<<' && (key === undefined || pair.key === key));
  const merged = node.pairs.filter((pair) => pair.key === '<<').map(({ value }) => value);
  const maps = merged.flatMap((value) => (value.kind === 'list' ? value.items : [value]));
  return [...own, ...maps.flatMap((map) => yamlPairsOf(map, key, seen))];
}

/** Whether the text appears anywhere in a node. */
export function yamlContains(node: YamlNode, text: string, seen = new Set<YamlNode>()): boolean {
  if (seen.has(node)) return false;
  seen.add(node);
  if (node.kind === 'text') return node.text.includes(text);
  if (node.kind === 'list') return node.items.some((item) => yamlContains(item, text, seen));
  return node.pairs.some(({ key, value }) => key === text || yamlContains(value, text, seen));
}

import Anser from 'anser';

/** Matches a terminal's control sequences (CSI, OSC and short ones) and other control characters. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: these characters are the subject
const CONTROL = /\x1b\[[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b]*|\x1b[ -/]*[0-~]|[\x00-\x08\x0b-\x1f]/g;

const setsStyle = (sequence: string) => /^.\[[\d;]*m$/.test(sequence);

export const stripAnsi = (text: string): string => text.replace(CONTROL, '');

/** A line with more styles or matches is not marked further, to limit the number of elements. */
const MAX_SPANS = 100;

/** A part of a line with one appearance. Colors have the form "R, G, B". */
export interface LogSpan {
  text: string;
  color: string | null;
  background: string | null;
  /** Styles such as "bold" and "underline". */
  decorations: readonly string[];
  isMatch: boolean;
}

/** Returns a pattern that finds a literal text in any case, or undefined for an empty text. */
export const searchPatternOf = (text: string): RegExp | undefined =>
  text === '' ? undefined : new RegExp(text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'), 'gi');

/** Splits a line at each change of style, and at the edges of matches, which may span styles. */
export function splitIntoSpans(raw: string, search: RegExp | undefined): LogSpan[] {
  const plain = stripAnsi(raw);
  const parse = (text: string) => Anser.ansiToJson(text, { remove_empty: true });
  const styled = parse(raw.replace(CONTROL, (sequence) => (setsStyle(sequence) ? sequence : '')));
  const matches = search ? [...plain.matchAll(search)].slice(0, MAX_SPANS) : [];
  const edges = matches.flatMap((match) => [match.index, match.index + match[0].length]);
  const spans: LogSpan[] = [];
  let at = 0;
  for (const { content, fg, bg, decorations } of styled.length > MAX_SPANS ? parse(plain) : styled) {
    const styleEnd = at + content.length;
    while (at < styleEnd) {
      const next = edges.findIndex((edge) => edge > at);
      const end = Math.min(edges[next] ?? styleEnd, styleEnd);
      spans.push({
        text: plain.slice(at, end),
        color: fg,
        background: bg,
        decorations,
        isMatch: next % 2 === 1,
      });
      at = end;
    }
  }
  return spans;
}

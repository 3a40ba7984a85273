import { unlessInvalid } from '../../lib/errors.ts';
import { joinHaproxyWords, splitHaproxyWords } from './words.ts';

/** Lines that may contain the fetch: quotes and escapes can hide its name. */
const CANDIDATE = /fc_pp_tlv|["'\\]/;

const FETCH = /^fc_pp_tlv\(([^)]*)\)/;

/** Rules that HAProxy evaluates after the PROXY header has been read. */
const LATER_RULE = /^\s*(?:tcp-request\s+(?!connection)|http-request\s)/;

/**
 * Rewrites the lines of a section so that no condition evaluates `fc_pp_tlv` directly. If the PROXY
 * header has the field and its value does not match, HAProxy fetches the same field forever, until
 * its watchdog aborts the process (`smp_fetch_fc_pp_tlv` never advances to the next field). The
 * rewritten conditions compare a variable that holds the first such field.
 */
export function withoutTlvConditions(isFrontend: boolean, lines: readonly string[]): readonly string[] {
  const assignments = new Set<string>();
  const rewrite = (word: string) =>
    word.replace(FETCH, (fetch, type: string) => {
      const variable = `sess.pp_tlv_${type.replace(/\W/g, '')}`;
      // A backend cannot have session rules.
      const stage = isFrontend ? 'session' : 'content';
      assignments.add(joinHaproxyWords(['tcp-request', stage, `set-var(${variable})`, fetch]));
      // A variable has no type. concat makes it a string, so that `-m str` remains the default.
      return `var(${variable}),concat(,)`;
    });
  const rewritten = lines.map((line) => {
    if (!CANDIDATE.test(line)) return line;
    // A line of an old record is invalid if it uses HAProxy's environment variables.
    const words = unlessInvalid(() => splitHaproxyWords(line));
    if (words === undefined) return line.replace(/(?<=\s)fc_pp_tlv\S*/g, rewrite);
    const safe = words.map((word, index) => (isCriterion(words, index) ? rewrite(word) : word));
    return safe.some((word, index) => word !== words[index]) ? joinHaproxyWords(safe) : line;
  });
  if (assignments.size === 0) return lines;
  const first = lines.findIndex((line, index) => LATER_RULE.test(line) || line !== rewritten[index]);
  return rewritten.toSpliced(first, 0, ...assignments);
}

const isCriterion = (words: readonly string[], index: number): boolean =>
  (words[0] === 'acl' && index === 2) || /^!*\{$/.test(words[index - 1] ?? '');

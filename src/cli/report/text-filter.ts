// A message can quote anything: the output of an app or a build, a command line, a URL, a setting.
// Searching it for secrets cannot be complete, because a value may be short, escaped, cut, or no
// longer stored anywhere. The filter therefore retains only text whose origin is known.
import { readdir, readFile } from 'node:fs/promises';
import { constants } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { SIZE_UNITS } from '../../lib/bytes.ts';
import { pathExists } from '../../lib/files.ts';
import { withoutOutput } from '../../lib/output-block.ts';

/** Replaces each run of omitted words. */
export const OMITTED = '…';

/** Causes that Node.js, gRPC, Docker, Consul, git and the kernel report. */
const FOREIGN_PHRASES = [
  'JavaScript heap out of memory',
  'Maximum call stack size exceeded',
  'Cannot read properties of undefined',
  'Cannot read properties of null',
  'is not a function',
  'is not iterable',
  'The server does not implement the method',
  'Deadline exceeded',
  'Error response from daemon',
  'port is already allocated',
  'pull access denied',
  'manifest unknown',
  'No cluster leader',
  'Authentication failed',
  'Could not resolve host',
  'address already in use',
  'connection refused',
  'connection reset',
  'input/output error',
  'no space left on device',
  'no such file or directory',
  'operation not permitted',
  'permission denied',
  'read-only file system',
];

const SYSTEM_CODES = [
  ...Object.keys(constants.errno),
  ...Object.keys(constants.signals),
  ...['ENOTFOUND', 'EAI_AGAIN', 'TypeError', 'RangeError', 'SyntaxError'],
];

/** Words that stand alone between the values of a message. They stay next to other retained text. */
const LINKING_WORDS = new Set(
  `a after and are at because by cannot connect failed for free from has in is of on or run
   the to volume with within`.split(/\s+/),
);

const UNITS = new Set(['ms', 's', 'min', 'h', 'd', 'days', '%', ...SIZE_UNITS]);

/** Matches the end of a string literal, or of the fixed text before an inserted value. */
const LITERAL_BOUNDARY = /\$?\{|[}`"\n]|\\.|\B'|'\B/;

const withoutPunctuation = (word: string): string => word.replace(/^[("'`[]{1,3}|[)"'`\].,:;!?]{1,4}$/g, '');

/** The complete pieces of fixed text in a program that have at least two words. */
export interface Phrases {
  /** Returns the number of words in the longest phrase at `index`, or 0. `words` are in lower case. */
  lengthAt(words: readonly string[], index: number): number;
}

export function indexPhrases(sources: readonly string[]): Phrases {
  const pieces = [...sources, ...FOREIGN_PHRASES].flatMap((source) => source.split(LITERAL_BOUNDARY));
  const piecesByStart = Map.groupBy(
    pieces.filter((piece) => /\S\s+\S/.test(piece)),
    firstLetters,
  );
  // Splitting all pieces into words would take seconds, and a report needs few of them.
  const phrasesByStart = new Map<string, Map<string, string[][]>>();
  function phrasesWith(start: string): Map<string, string[][]> {
    const phrases = (piecesByStart.get(start) ?? [])
      .map((piece) => piece.toLowerCase().split(/\s+/).map(withoutPunctuation).filter(Boolean))
      .filter((phrase) => phrase.length > 1);
    const byOpening = Map.groupBy(phrases, ([first, second]) => `${first} ${second}`);
    phrasesByStart.set(start, byOpening);
    return byOpening;
  }
  return {
    lengthAt(words, index) {
      const start = firstLetters(words[index] ?? '');
      if (start === '' || !piecesByStart.has(start)) return 0;
      const byOpening = phrasesByStart.get(start) ?? phrasesWith(start);
      return (byOpening.get(`${words[index]} ${words[index + 1]}`) ?? [])
        .filter((phrase) => phrase.every((word, offset) => word === words[index + offset]))
        .reduce((longest, { length }) => Math.max(longest, length), 0);
    },
  };
}

/** Returns the first word in lower case, if only punctuation precedes it. */
const firstLetters = (text: string): string =>
  /^[\s("'`[\]).,:;!?]*([a-z]+)/i.exec(text)?.[1]?.toLowerCase() ?? '';

/** Reads the phrases of covey itself: from the sources of a checkout, or from the package's bundle. */
export async function loadProgramPhrases(): Promise<Phrases> {
  const root = fileURLToPath(new URL('../../..', import.meta.url));
  const isCheckout = await pathExists(join(root, 'src/cli/main.ts'));
  const directory = join(root, isCheckout ? 'src' : 'dist');
  const sources: string[] = [];
  for (const name of await readdir(directory, { recursive: isCheckout }))
    if (/\.[jt]s$/.test(name)) sources.push(await readFile(join(directory, name), 'utf8'));
  return indexPhrases(sources);
}

/**
 * Returns a function that reduces a message to one line with only these parts: complete phrases,
 * `names`, the system's error codes, exit statuses, durations and sizes. The quoted output of a
 * program is removed first, whatever it contains.
 */
export function createTextFilter(phrases: Phrases, names: Iterable<string>): (text: string) => string {
  const known = new Set([...names, ...SYSTEM_CODES]);
  known.delete('');
  return (text) => {
    // `singleLine` turns a block of output into `[output: …]`.
    const own = withoutOutput(text).replace(/\[output: .*/s, OMITTED);
    const tokens = own.split(/\s+/).filter(Boolean);
    const words = tokens.map(withoutPunctuation);
    const lowerCase = words.map((word) => word.toLowerCase());
    const isKnown = words.map((word) => known.has(word) || known.has(word.replace(/(:\d{1,5}|'s)$/, '')));
    for (const [index, word] of words.entries()) {
      const length = phrases.lengthAt(lowerCase, index) || measurementLength(word, words[index + 1]);
      isKnown.fill(true, index, index + length);
      if (/^\d{1,3}$/.test(word) && isKnown[index - 1] && followsExitStatus(lowerCase, index))
        isKnown[index] = true;
    }
    const isRetained = (index: number) =>
      isKnown[index] ||
      (LINKING_WORDS.has(lowerCase[index] ?? '') && (isKnown[index - 1] || isKnown[index + 1]));
    return tokens
      .map((token, index) => (isRetained(index) ? token : OMITTED))
      .filter((token, index, all) => token !== OMITTED || all[index - 1] !== OMITTED)
      .join(' ');
  };
}

function measurementLength(word: string, next = ''): number {
  if (/^\d{1,3}%$/.test(word)) return 1;
  return /^\d{1,4}(\.\d{1,2})?$/.test(word) && UNITS.has(next) ? 2 : 0;
}

const followsExitStatus = (words: readonly string[], index: number): boolean =>
  words[index - 1] === 'status' || (words[index - 2] === 'exited' && words[index - 1] === 'with');

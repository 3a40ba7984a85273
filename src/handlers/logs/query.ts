// Validates the range and the pattern of a search, and applies them to the text of the archive.
import { parseMoment } from '../../app/moment.ts';
import { backgroundEnvironment, runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { withOutput } from '../../lib/output-block.ts';
import { entryTimeOf, type LogEntry, parseEntries, toEntry } from './entries.ts';

const MAX_PATTERN_CHARS = 500;

/** A pattern with back references can take years. */
const GREP_TIMEOUT_MS = 20_000;

export interface LogQuery {
  /** In the form of an entry's time. Both are included. */
  since: string;
  until: string;
  pattern: string;
}

/** Returns a query with absolute times, which is also a valid input. Errors: `invalid`. */
export function parseLogQuery({ since, until, pattern }: LogQuery, now = Date.now()): LogQuery {
  const first = since === '' ? 0 : Math.max(0, parseMoment(since, now, 'first'));
  const last = until === '' ? Date.UTC(2200, 0) * 1_000 : Math.max(0, parseMoment(until, now, 'last'));
  if (last < first) throw new CoveyError('invalid', 'The end of the period is before its start.');
  if (pattern.length > MAX_PATTERN_CHARS || /[\n\0]/.test(pattern))
    throw new CoveyError('invalid', `A pattern is one line of at most ${MAX_PATTERN_CHARS} characters.`);
  return { since: entryTimeOf(first), until: entryTimeOf(last).replace(/000Z$/, '999Z'), pattern };
}

/** Returns the entries of a text that the query selects. Errors: `invalid` for the pattern, `timeout`. */
export async function selectEntries(text: Buffer, query: LogQuery, signal: AbortSignal): Promise<LogEntry[]> {
  const entries =
    query.pattern === '' ? parseEntries(text.toString()) : await grepEntries(text, query.pattern, signal);
  return entries.filter(({ time }) => time >= query.since && time <= query.until);
}

/** A user's pattern runs in its own process, so that it cannot stall the peer. */
async function grepEntries(input: Buffer, pattern: string, signal: AbortSignal): Promise<LogEntry[]> {
  const args = [
    '--text',
    '--ignore-case',
    '--extended-regexp',
    '--line-number',
    '--before-context=1',
    '--regexp',
    pattern,
  ];
  const { exitCode, stdout, stderr } = await runCommand('grep', args, {
    input,
    signal,
    accept: [0, 1, 2],
    timeoutMs: GREP_TIMEOUT_MS,
    label: 'The search',
    // Ignoring the case of other letters is several times slower, so it is done only if the pattern has some.
    env: { ...backgroundEnvironment, LC_ALL: /^[ -~]*$/.test(pattern) ? 'C' : 'C.UTF-8' },
  });
  if (exitCode === 2)
    throw new CoveyError('invalid', withOutput('The pattern is not valid.', stderr.trim()), {
      hint: 'Use an extended regular expression, as for `grep -E`.',
    });
  // Each line starts with its number, followed by ":" if it matches. The contents have the even numbers.
  const lines = stdout.split('\n');
  return lines.flatMap((line, index) => {
    const [prefix] = /^\d*[02468]:/.exec(line) ?? [];
    return prefix ? toEntry(lines[index - 1]?.replace(/^\d+./, '') ?? '', line.slice(prefix.length)) : [];
  });
}

// Selects entries with zstd and grep. Only the matches pass through the peer, and a user's pattern cannot stall it.
import { execa } from 'execa';
import { backgroundEnvironment, baseEnvironment, streamSettings } from '../../lib/command.ts';
import { abortError, CoveyError } from '../../lib/errors.ts';
import { withOutput } from '../../lib/output-block.ts';
import { type LogEntry, toEntry } from './entries.ts';
import type { LogQuery } from './query.ts';

/** A pattern with back references can take years, and one with nested counts gigabytes. */
const LIMITS = { timeoutMs: 100_000, memoryKib: 512 * 1024 };

const GREP = 'grep --text --ignore-case --extended-regexp --line-number --before-context=1 --regexp "$1"';
const GREP_FAILED = 2;

/** Files of the archive, or text in their format. */
export type EntrySource = { files: readonly string[] } | { text: string };

/**
 * Yields the selected entries in the order of the source. Returns the errors of unreadable files, if any.
 * Errors: `invalid` for the pattern, `timeout`.
 */
export async function* grepEntries(
  source: EntrySource,
  { pattern, since, until }: LogQuery,
  signal: AbortSignal,
): AsyncGenerator<LogEntry[], string> {
  const [reader, input] =
    'files' in source
      ? ['xargs --null --no-run-if-empty zstd --decompress --stdout --quiet --', source.files.join('\0')]
      : ['cat', source.text];
  const done = new AbortController();
  const cancelSignal = AbortSignal.any([signal, done.signal, AbortSignal.timeout(LIMITS.timeoutMs)]);
  const child = execa('sh', ['-c', `ulimit -v ${LIMITS.memoryKib}; ${reader} | ${GREP}`, 'sh', pattern], {
    ...streamSettings,
    input,
    cancelSignal,
    killDescendants: true,
    buffer: { stdout: false, stderr: true },
    // Ignoring the case of other letters is several times slower, so it is done only if the pattern has some.
    env: { ...baseEnvironment, ...backgroundEnvironment, LC_ALL: /^[ -~]*$/.test(pattern) ? 'C' : 'C.UTF-8' },
  });
  try {
    let [previous, rest] = ['', ''];
    for await (const chunk of child.stdout.setEncoding('utf8')) {
      const lines = [previous, ...`${rest}${chunk}`.split('\n')];
      rest = lines.pop() ?? '';
      previous = lines.at(-1) ?? '';
      yield parseMatches(lines).filter(({ time }) => time >= since && time <= until);
    }
    const { exitCode, isCanceled, stderr } = await child;
    if (isCanceled) throw abortError(cancelSignal, 'The search');
    if (exitCode === GREP_FAILED)
      throw new CoveyError('invalid', withOutput('The pattern is not valid.', stderr.trim()), {
        hint: 'Use an extended regular expression, as for `grep -E`.',
      });
    if (exitCode === undefined || exitCode > GREP_FAILED)
      throw new CoveyError('failed', withOutput('The search has failed.', stderr.trim()));
    return stderr.replace(/^grep: warning: .*$/gm, '').trim();
  } finally {
    done.abort();
    await child;
  }
}

/** Fewer files take less time to search than another process takes to start. */
const MIN_FILES_TO_SPLIT = 8;

/** Like `grepEntries`. With a pattern, a second process searches the later half of the files meanwhile. */
export async function* grepFiles(
  files: readonly string[],
  query: LogQuery,
  signal: AbortSignal,
): AsyncGenerator<LogEntry[], string> {
  if (query.pattern === '' || files.length < MIN_FILES_TO_SPLIT)
    return yield* grepEntries({ files }, query, signal);
  const middle = Math.ceil(files.length / 2);
  const done = new AbortController();
  const later = grepEntries({ files: files.slice(middle) }, query, AbortSignal.any([signal, done.signal]));
  const started = later.next();
  // Its error is thrown below, unless the first half has failed too or the consumer has stopped.
  const settled = Promise.allSettled([started]);
  try {
    const errors = yield* grepEntries({ files: files.slice(0, middle) }, query, signal);
    const first = await started;
    if (!first.done) yield first.value;
    return [errors, first.done ? first.value : yield* later].filter(Boolean).join('\n');
  } finally {
    done.abort();
    await settled;
    await later.return('');
  }
}

/**
 * Each line starts with its number, followed by ":" if it matches. The contents have the even numbers.
 * @param lines start with the last line of the previous call
 */
const parseMatches = (lines: readonly string[]): LogEntry[] =>
  lines.slice(1).flatMap((line, index) => {
    const [prefix] = /^\d*[02468]:/.exec(line) ?? [];
    return prefix ? toEntry(lines[index]?.replace(/^\d+./, '') ?? '', line.slice(prefix.length)) : [];
  });

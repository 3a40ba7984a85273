// Validates the range and the pattern of a search.
import { parseMoment } from '../../app/moment.ts';
import { CoveyError } from '../../lib/errors.ts';
import { entryTimeOf } from './entries.ts';

const MAX_PATTERN_CHARS = 500;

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

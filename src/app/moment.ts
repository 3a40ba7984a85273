import { parseInterval } from '../lib/durations.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';

const TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d)?(\.\d{1,9})?)?(Z|[+-]\d\d:\d\d)?$/;

const FORMAT_HINT =
  'Use a time such as "2026-03-01T10:00:00Z" or "2026-03-01T12:00+02:00", or an age such as "10m" or "2h".';

/**
 * Parses a time or an age into microseconds since the epoch. A time without an offset is UTC. With
 * `last`, "10:00" means 10:00:59.999999, so a time copied from a table matches its row.
 * @throws CoveyError `invalid`
 */
export function parseMoment(text: string, now: number, edge: 'first' | 'last' = 'last'): number {
  const trimmed = text.trim();
  if (/^\d+[smhd]$/.test(trimmed)) return (now - parseAge(trimmed)) * 1000;
  const [match, day = '', minute = '', second = '', fraction = '', offset = 'Z'] = TIME.exec(trimmed) ?? [];
  const isLast = edge === 'last';
  const iso = `${day}T${minute || (isLast ? '23:59' : '00:00')}${second || (isLast ? ':59' : ':00')}`;
  const at = match === undefined || !isDay(day) ? Number.NaN : Date.parse(`${iso}.000${offset}`);
  if (Number.isNaN(at)) throw invalidTimeError(text);
  // Missing digits of the fraction are filled with the last or the first possible value.
  return at * 1000 + Number(fraction.slice(1, 7).padEnd(6, isLast ? '9' : '0'));
}

/** Whether the date exists. `Date.parse` would carry 30 February over to March. */
function isDay(day: string): boolean {
  const at = Date.parse(`${day}T00:00:00Z`);
  return !Number.isNaN(at) && new Date(at).toISOString().startsWith(day);
}

function parseAge(text: string): number {
  try {
    return parseInterval(text);
  } catch (thrown) {
    throw invalidTimeError(text, asCoveyError(thrown));
  }
}

function invalidTimeError(text: string, cause?: CoveyError): CoveyError {
  return new CoveyError('invalid', `${JSON.stringify(text)} is not a valid time.`, {
    cause,
    hint: FORMAT_HINT,
  });
}

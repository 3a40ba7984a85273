// Two reviews are compared sentence by sentence, so a sentence must change with the access that it describes.
import { createHash } from 'node:crypto';

const MAX_VALUE_CHARS = 100;

/** Returns a short text that no other content has. */
export const fingerprintOf = (content: string | Buffer): string =>
  createHash('sha256').update(content).digest('hex').slice(0, 20);

/** Formats a value of a compose file. A long one is shortened, and ends with its fingerprint. */
export function formatExactValue(value: unknown): string {
  const text = typeof value === 'string' ? value : (JSON.stringify(value) ?? '');
  return text.length > MAX_VALUE_CHARS ? `${text.slice(0, MAX_VALUE_CHARS)}… (${fingerprintOf(text)})` : text;
}

import type { IncomingMessage, ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { stripVTControlCharacters } from 'node:util';
import { asCoveyError, CoveyError } from '../lib/errors.ts';

/** The headers of every response. */
export const UI_HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-resource-policy': 'same-origin',
  'cache-control': 'no-store',
};

/** The largest input that a user enters is a compose file. */
const MAX_BODY_CHARACTERS = 1_000_000;

/** @throws CoveyError `invalid` if the body is too large or not an object */
export async function readJsonBody(request: IncomingMessage): Promise<object> {
  if (Number(request.headers['content-length'] ?? Number.NaN) <= MAX_BODY_CHARACTERS) {
    const body: unknown = JSON.parse(await text(request));
    if (typeof body === 'object' && body !== null) return body;
  }
  throw new CoveyError(
    'invalid',
    `The request body must be a JSON object of at most ${MAX_BODY_CHARACTERS} characters.`,
  );
}

/**
 * Writes one line of JSON, with buffers decoded as UTF-8. Returns false if the response is full.
 * @param keepsEscapes retains terminal escape sequences, which are otherwise removed from all text
 */
export function writeJsonLine(response: ServerResponse, message: object, keepsEscapes = false): boolean {
  function replacer(this: Record<string, unknown>, key: string, value: unknown): unknown {
    const original = this[key];
    const decoded = Buffer.isBuffer(original) ? original.toString('utf8') : value;
    if (keepsEscapes || typeof decoded !== 'string' || !decoded.includes('\u001b')) return decoded;
    return stripVTControlCharacters(decoded);
  }
  return response.write(`${JSON.stringify(message, replacer)}\n`);
}

export function writeErrorLine(response: ServerResponse, thrown: unknown): void {
  const { code, message, hint = '', reason, subjects } = asCoveyError(thrown);
  writeJsonLine(response, { error: { code, message, hint, reason, subjects } });
}

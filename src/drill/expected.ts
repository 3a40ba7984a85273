import { CoveyError } from '../lib/errors.ts';

/** What came of one request, whole: a connection that is cut before its end is an error. */
export interface Answer {
  readonly status: number;
  readonly body: Uint8Array;
}

export interface Expected {
  readonly status: number;
  /** The very bytes; a text that has to be in it; or whether it is empty. */
  readonly body: Uint8Array | { readonly text: string } | { readonly empty: boolean };
}

/**
 * What an app answers is taken from `looks`, two at least: the status, and the body where it is the
 * same each time. A page that changes is known by a text that it always has, if one is given, or
 * else only by being whole and not empty.
 * @throws CoveyError `refused` where there is nothing that a drill could go by
 */
export function expectedOf(url: string, looks: readonly [Answer, ...Answer[]], text?: string): Expected {
  const [{ status, body }] = looks;
  const other = looks.find((look) => look.status !== status);
  if (other) {
    throw new CoveyError(
      'refused',
      `Cannot start the drill: ${url} returns both status ${status} and status ${other.status}.`,
      {
        hint: 'Run `covey status` to check for problems, or choose another page with `--path`.',
      },
    );
  }
  if (status >= 500) {
    throw new CoveyError('refused', `Cannot start the drill: ${url} already returns status ${status}.`, {
      hint: 'Run `covey app APP` to check that the app is healthy, or choose another page with `--path`.',
    });
  }
  if (text !== undefined) {
    if (looks.every((look) => has(look.body, text))) return { status, body: { text } };
    throw new CoveyError(
      'refused',
      `Cannot start the drill: the response from ${url} does not always contain ${JSON.stringify(text)}.`,
      {
        hint: 'Set `--expect` to a text that is always on the page.',
      },
    );
  }
  if (looks.every((look) => isSame(look.body, body))) return { status, body };
  return { status, body: { empty: looks.some((look) => look.body.length === 0) } };
}

/** What is wrong with an answer; undefined: nothing. */
export function problemOf({ status, body }: Answer, expected: Expected): string | undefined {
  if (status !== expected.status) return `${status} instead of ${expected.status}`;
  const wanted = expected.body;
  if (wanted instanceof Uint8Array) {
    if (isSame(body, wanted)) return undefined;
    return body.length === wanted.length
      ? 'different content'
      : `a body of ${body.length} bytes instead of ${wanted.length}`;
  }
  if ('text' in wanted) return has(body, wanted.text) ? undefined : 'the expected text is missing';
  return body.length > 0 || wanted.empty ? undefined : 'an empty body';
}

const isSame = (one: Uint8Array, other: Uint8Array): boolean => Buffer.compare(one, other) === 0;

const has = (body: Uint8Array, text: string): boolean => Buffer.from(body).includes(text);

/** What came in place of an answer, in a few words. */
export function whatCame(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown);
  const { code } = thrown as Error & { code?: string };
  if (code === 'ECONNREFUSED') return 'the connection was refused';
  if (code === 'ECONNRESET') return 'the connection was reset';
  return thrown.message || (code ?? thrown.name);
}

/** The same where nothing came; `patience` in milliseconds. */
export const nothingCame = (patience: number): string => `no response within ${patience / 1000} s`;

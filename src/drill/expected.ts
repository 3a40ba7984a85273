import { CoveyError } from '../lib/errors.ts';

/** A complete response. A connection that closes before the end of the body is an error instead. */
export interface DrillResponse {
  readonly status: number;
  readonly body: Uint8Array;
}

export interface ExpectedResponse {
  readonly status: number;
  /** The exact bytes, a text that the body must contain, or whether the body may be empty. */
  readonly body: Uint8Array | { readonly text: string } | { readonly empty: boolean };
}

/**
 * Derives the expected response from at least two probes. The status must always match. If `text`
 * is given, the body must contain it. Otherwise the body must be identical if it was identical in
 * all probes. A page that changes only has to be complete, and not empty unless a probe was.
 * @throws CoveyError `refused` if the probes give the drill nothing to compare responses with
 */
export function deriveExpectedResponse(
  url: string,
  probes: readonly [DrillResponse, ...DrillResponse[]],
  text?: string,
): ExpectedResponse {
  const [{ status, body }] = probes;
  const other = probes.find((probe) => probe.status !== status);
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
      hint: 'Run `covey app show APP` to check that the app is healthy, or choose another page with `--path`.',
    });
  }
  if (text !== undefined) {
    if (probes.every((probe) => contains(probe.body, text))) return { status, body: { text } };
    throw new CoveyError(
      'refused',
      `Cannot start the drill: the response from ${url} does not always contain ${JSON.stringify(text)}.`,
      {
        hint: 'Set `--expect` to a text that is always on the page.',
      },
    );
  }
  if (probes.every((probe) => isSame(probe.body, body))) return { status, body };
  return { status, body: { empty: probes.some((probe) => probe.body.length === 0) } };
}

/** Describes how a response differs from the expected one. Returns undefined if it matches. */
export function describeResponseMismatch(
  { status, body }: DrillResponse,
  expected: ExpectedResponse,
): string | undefined {
  if (status !== expected.status) return `${status} instead of ${expected.status}`;
  const expectedBody = expected.body;
  if (expectedBody instanceof Uint8Array) {
    if (isSame(body, expectedBody)) return undefined;
    return body.length === expectedBody.length
      ? 'different content'
      : `a body of ${body.length} bytes instead of ${expectedBody.length}`;
  }
  if ('text' in expectedBody)
    return contains(body, expectedBody.text) ? undefined : 'the expected text is missing';
  return body.length > 0 || expectedBody.empty ? undefined : 'an empty body';
}

const isSame = (one: Uint8Array, other: Uint8Array): boolean => Buffer.compare(one, other) === 0;

const contains = (body: Uint8Array, text: string): boolean => Buffer.from(body).includes(text);

/** Describes in a few words why a request got no response. */
export function describeRequestError(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown);
  const { code } = thrown as Error & { code?: string };
  if (code === 'ECONNREFUSED') return 'the connection was refused';
  if (code === 'ECONNRESET') return 'the connection was reset';
  return thrown.message || (code ?? thrown.name);
}

export const describeRequestTimeout = (timeoutMs: number): string =>
  `no response within ${timeoutMs / 1000} s`;

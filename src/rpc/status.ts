import { Metadata, type ServiceError, type StatusObject, status } from '@grpc/grpc-js';
import { asCoveyError, CoveyError, ERROR_REASONS, type ErrorCode } from '../lib/errors.ts';
import { joinSentences, shortenOutput } from '../lib/output-block.ts';
import { redactText } from '../lib/redact.ts';

export const statuses: Record<ErrorCode, status> = {
  invalid: status.INVALID_ARGUMENT,
  'not-found': status.NOT_FOUND,
  conflict: status.ALREADY_EXISTS,
  locked: status.ABORTED,
  refused: status.FAILED_PRECONDITION,
  denied: status.PERMISSION_DENIED,
  unavailable: status.UNAVAILABLE,
  timeout: status.DEADLINE_EXCEEDED,
  cancelled: status.CANCELLED,
  failed: status.INTERNAL,
  internal: status.INTERNAL,
};

// For statuses that did not come from covey: the transport's own, or another server's.
const codes: Partial<Record<status, ErrorCode>> = {
  [status.INVALID_ARGUMENT]: 'invalid',
  [status.NOT_FOUND]: 'not-found',
  [status.ALREADY_EXISTS]: 'conflict',
  [status.ABORTED]: 'locked',
  [status.FAILED_PRECONDITION]: 'refused',
  [status.PERMISSION_DENIED]: 'denied',
  [status.UNAUTHENTICATED]: 'denied',
  [status.UNAVAILABLE]: 'unavailable',
  [status.DEADLINE_EXCEEDED]: 'timeout',
  [status.CANCELLED]: 'cancelled',
  [status.UNIMPLEMENTED]: 'failed',
};

export const statusName = (code: ErrorCode): string => status[statuses[code]];

const codeKey = 'covey-code';
const hintKey = 'covey-hint';
const reasonKey = 'covey-reason';
// Trailers share one HTTP/2 header block of 64 KiB; a character may take 9 bytes when escaped.
const maxDetails = 4000;
const maxHint = 1000;

/** Any thrown thing as a gRPC status: the one place where errors become statuses. */
export function toStatus(thrown: unknown): StatusObject {
  const error = asCoveyError(thrown);
  const metadata = new Metadata();
  metadata.set(codeKey, error.code);
  if (error.reason !== undefined) metadata.set(reasonKey, error.reason);
  if (error.hint !== undefined) metadata.set(hintKey, escapeHeader(presentable(error.hint, maxHint)));
  return { code: statuses[error.code], details: presentable(error.message, maxDetails), metadata };
}

/** What a call to a peer threw; `where` names the peer for errors of the transport. */
export function fromServiceError(thrown: unknown, where: string): CoveyError {
  if (!isServiceError(thrown)) return asCoveyError(thrown);
  const [code] = thrown.metadata.get(codeKey);
  const [hint] = thrown.metadata.get(hintKey);
  if (isErrorCode(code)) {
    const options =
      typeof hint === 'string' ? { cause: thrown, hint: unescapeHeader(hint) } : { cause: thrown };
    const reason = ERROR_REASONS.find((each) => thrown.metadata.get(reasonKey).includes(each));
    // The error of the other peer, in its own words.
    return new CoveyError(code, thrown.details, { ...options, reason });
  }
  const fallback = codes[thrown.code] ?? 'internal';
  const options =
    thrown.code === status.UNIMPLEMENTED
      ? {
          cause: thrown,
          hint: 'Run `covey version` to check whether the peer runs another version of covey.',
        }
      : { cause: thrown };
  // What the connection to a peer ended with, or a server that is not covey's.
  return new CoveyError(fallback, transportMessage(where, thrown.details), options);
}

/** Its channel was closed while it waited; grpc-js has these words for it alone. */
export function isNeverStarted(thrown: unknown): boolean {
  return isServiceError(thrown) && thrown.details === 'Channel closed before call started';
}

/** Returns the system's reason for a transport error, without the text that grpc-js adds. */
function transportMessage(where: string, details: string): string {
  const reason = details.replace(/\s*Resolution note: .*$/s, '');
  const [, cause] = /^No connection established\. Last error: (?:Error: )?(.*)$/s.exec(reason) ?? [];
  return joinSentences([
    cause === undefined ? `The call to ${where} failed: ${reason}` : `Cannot connect to ${where}: ${cause}`,
  ]);
}

/** True for the status of a call, whose fields are not those of a plain Error. */
function isServiceError(thrown: unknown): thrown is ServiceError {
  return thrown instanceof Error && 'details' in thrown && 'metadata' in thrown && 'code' in thrown;
}

function isErrorCode(value: unknown): value is ErrorCode {
  return typeof value === 'string' && Object.hasOwn(statuses, value);
}

/** Without secrets, short enough for a header, and without what `encodeURI` throws at. */
function presentable(text: string, limit: number): string {
  const clean = shortenOutput(redactText(text), limit);
  return (clean.length > limit ? `${clean.slice(0, limit)}…` : clean).toWellFormed();
}

/** Percent-encoded as in grpc-message; printable ASCII stays readable in other clients. */
function escapeHeader(text: string): string {
  return text.replace(/[^ -$&-~]+|%/gu, (part) => (part === '%' ? '%25' : encodeURIComponent(part)));
}

function unescapeHeader(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // Not written by escapeHeader: show it as it came.
    return text;
  }
}

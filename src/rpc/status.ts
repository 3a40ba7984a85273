import { Metadata, type ServiceError, type StatusObject, status } from '@grpc/grpc-js';
import { asCoveyError, CoveyError, ERROR_REASONS, type ErrorCode } from '../lib/errors.ts';
import { joinSentences, shortenOutput } from '../lib/output-block.ts';
import { redactText } from '../lib/redact.ts';
import { STALL_HINT } from '../lib/stalls.ts';

export const GRPC_STATUS_BY_CODE: Record<ErrorCode, status> = {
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

// Maps statuses that did not come from covey, but from the transport or another server.
const CODE_BY_GRPC_STATUS: Partial<Record<status, ErrorCode>> = {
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

export const grpcStatusName = (code: ErrorCode): string => status[GRPC_STATUS_BY_CODE[code]];

const codeKey = 'covey-code';
const hintKey = 'covey-hint';
const reasonKey = 'covey-reason';
const subjectsKey = 'covey-subjects';
// Trailers share one HTTP/2 header block of 64 KiB, and an escaped character can need 9 bytes.
const MAX_DETAILS_CHARACTERS = 4000;
const MAX_HINT_CHARACTERS = 1000;

/** Converts any thrown value to a gRPC status. No other code creates statuses from errors. */
export function toGrpcStatus(thrown: unknown): StatusObject {
  const error = asCoveyError(thrown);
  const metadata = new Metadata();
  metadata.set(codeKey, error.code);
  if (error.reason !== undefined) metadata.set(reasonKey, error.reason);
  if (error.subjects?.length) metadata.set(subjectsKey, error.subjects.map(encodeURIComponent).join());
  if (error.hint !== undefined)
    metadata.set(hintKey, escapeHeader(toHeaderText(error.hint, MAX_HINT_CHARACTERS)));
  return {
    code: GRPC_STATUS_BY_CODE[error.code],
    details: toHeaderText(error.message, MAX_DETAILS_CHARACTERS),
    metadata,
  };
}

/** Converts the error of a call to a peer. `where` names the peer in transport errors. */
export function fromServiceError(thrown: unknown, where: string): CoveyError {
  if (!isServiceError(thrown)) return asCoveyError(thrown);
  const [code] = thrown.metadata.get(codeKey);
  const [hint] = thrown.metadata.get(hintKey);
  if (isErrorCode(code)) {
    const options =
      typeof hint === 'string' ? { cause: thrown, hint: unescapeHeader(hint) } : { cause: thrown };
    const reason = ERROR_REASONS.find((each) => thrown.metadata.get(reasonKey).includes(each));
    const [subjects] = thrown.metadata.get(subjectsKey);
    const named = typeof subjects === 'string' ? subjects.split(',').map(decodeURIComponent) : undefined;
    // The other peer threw a CoveyError, so pass on its message unchanged.
    return new CoveyError(code, thrown.details, { ...options, reason, subjects: named });
  }
  // grpc-js reports a connection that closes during a call as INTERNAL, for example if a peer dies.
  const isInterrupted = thrown.details.includes('Call ended without gRPC status');
  const fallback = isInterrupted ? 'unavailable' : (CODE_BY_GRPC_STATUS[thrown.code] ?? 'internal');
  const options = { cause: thrown, ...explainTransportError(thrown) };
  // The status came from the transport, or from a server that is not a covey peer.
  return new CoveyError(fallback, transportMessage(where, thrown.details), options);
}

/** Returns the hint and the reason for a status that did not come from covey, if there are any. */
function explainTransportError({
  code,
  details,
}: ServiceError): Partial<Pick<CoveyError, 'reason'> & { hint: string }> {
  if (code === status.UNIMPLEMENTED)
    return { hint: 'Run `covey version` to check whether the peer runs another version of covey.' };
  // A paused machine does not respond to ARP either.
  if (/^No connection established.*EHOSTUNREACH/s.test(details))
    return { hint: STALL_HINT, reason: 'no-response' };
  return code === status.DEADLINE_EXCEEDED || details === 'Connection dropped' ? { hint: STALL_HINT } : {};
}

/**
 * Returns whether the channel was closed while the call waited. Only the message identifies this.
 */
export function isCallNeverStarted(thrown: unknown): boolean {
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

/** Returns whether the error is a gRPC status, which has more fields than a plain Error. */
function isServiceError(thrown: unknown): thrown is ServiceError {
  return thrown instanceof Error && 'details' in thrown && 'metadata' in thrown && 'code' in thrown;
}

function isErrorCode(value: unknown): value is ErrorCode {
  return typeof value === 'string' && Object.hasOwn(GRPC_STATUS_BY_CODE, value);
}

/**
 * Redacts secrets, truncates the text to fit a header, and replaces lone surrogates, which would
 * make `encodeURI` throw.
 */
function toHeaderText(text: string, limit: number): string {
  const clean = shortenOutput(redactText(text), limit);
  return (clean.length > limit ? `${clean.slice(0, limit)}…` : clean).toWellFormed();
}

/** Percent-encodes like grpc-message. Printable ASCII stays readable for other clients. */
function escapeHeader(text: string): string {
  return text.replace(/[^ -$&-~]+|%/gu, (part) => (part === '%' ? '%25' : encodeURIComponent(part)));
}

function unescapeHeader(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // The value was not encoded by escapeHeader, so return it unchanged.
    return text;
  }
}

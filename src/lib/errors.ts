/** `rpc/status.ts` makes a gRPC status of each, `cli/exit.ts` an exit status. */
export type ErrorCode =
  | 'invalid' // the request, a file or a record is malformed
  | 'not-found'
  | 'conflict' // clashes with another app, or with what is already there
  | 'locked' // somebody else holds the app's lock
  | 'refused' // the state of the cluster does not allow it (dead master, no quorum, cut off)
  | 'denied' // the caller's role does not allow it
  | 'unavailable' // a peer, Consul, Docker or a proxy does not answer
  | 'timeout'
  | 'cancelled'
  | 'failed' // an external command or a step failed
  | 'internal';

/** Causes that a caller handles specially, and that the code alone does not identify. */
export const ERROR_REASONS = ['missing-secret'] as const;
export type ErrorReason = (typeof ERROR_REASONS)[number];

/** An error a person can act on: what happened, where, and what to do. */
export class CoveyError extends Error {
  readonly code: ErrorCode;
  readonly hint: string | undefined;
  /** Defaults to the reason of `cause`, so that it survives wrapping. */
  readonly reason: ErrorReason | undefined;

  constructor(
    code: ErrorCode,
    message: string,
    options: { cause?: unknown; hint?: string; reason?: ErrorReason | undefined } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'CoveyError';
    this.code = code;
    this.hint = options.hint;
    this.reason = options.reason ?? (options.cause instanceof CoveyError ? options.cause.reason : undefined);
  }
}

/** Any thrown thing as a CoveyError; an abort is `cancelled` or `timeout`, others `internal`. */
export function asCoveyError(thrown: unknown): CoveyError {
  if (thrown instanceof CoveyError) return thrown;
  if (thrown instanceof Error) {
    // What Node or a library says where a deadline passed.
    if (thrown.name === 'TimeoutError') return new CoveyError('timeout', thrown.message, { cause: thrown });
    // What Node or a library says where something was given up.
    if (thrown.name === 'AbortError') return new CoveyError('cancelled', thrown.message, { cause: thrown });
    // What Node or a library says, and covey did not expect.
    return new CoveyError('internal', thrown.message, { cause: thrown });
  }
  // Something was thrown that is no error.
  return new CoveyError('internal', String(thrown));
}

/** `rpc/status.ts` maps each code to a gRPC status, and `cli/exit.ts` to an exit status. */
export type ErrorCode =
  | 'invalid' // The request, a file or a record is malformed.
  | 'not-found'
  | 'conflict' // The request conflicts with another app or with existing state.
  | 'locked' // Another operation holds the app's lock.
  | 'refused' // The cluster's state does not allow it (dead master, no quorum, network partition).
  | 'denied' // The caller's role does not allow it.
  | 'unavailable' // A peer, Consul, Docker or a proxy does not respond.
  | 'timeout'
  | 'cancelled'
  | 'failed' // An external command or a step failed.
  | 'internal';

/** Causes that a caller handles specially, and that the code alone does not identify. */
export const ERROR_REASONS = [
  'missing-secret',
  'import-unfinished',
  'unknown-consul-token',
  'consul-has-leader',
  'provider-elsewhere',
  'unprotected-writes',
  'data-risk',
  'database-conversion',
  'template-ambiguous',
  'copy-incomplete',
  'rehearsal-failed',
  'copy-differs',
  'repository-denied',
  'no-response',
  'access-widened',
] as const;
export type ErrorReason = (typeof ERROR_REASONS)[number];

/** An error for users. The message states what failed and where, and the hint what to do next. */
export class CoveyError extends Error {
  readonly code: ErrorCode;
  readonly hint: string | undefined;
  /** Defaults to the reason of `cause`, so that it survives wrapping. */
  readonly reason: ErrorReason | undefined;
  /** The names of the objects that `reason` concerns, if a client needs them. They survive wrapping too. */
  readonly subjects: readonly string[] | undefined;

  constructor(
    code: ErrorCode,
    message: string,
    options: {
      cause?: unknown;
      hint?: string;
      reason?: ErrorReason | undefined;
      subjects?: readonly string[] | undefined;
    } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'CoveyError';
    this.code = code;
    this.hint = options.hint;
    const inner = options.cause instanceof CoveyError ? options.cause : undefined;
    this.reason = options.reason ?? inner?.reason;
    this.subjects = options.subjects ?? inner?.subjects;
  }
}

/**
 * Converts any thrown value. An abort becomes `cancelled` or `timeout`, anything else `internal`.
 */
export function asCoveyError(thrown: unknown): CoveyError {
  if (thrown instanceof CoveyError) return thrown;
  if (thrown instanceof Error) {
    // Node.js and libraries use this name when a deadline has passed.
    if (thrown.name === 'TimeoutError') return new CoveyError('timeout', thrown.message, { cause: thrown });
    // Node.js and libraries use this name when a call was aborted.
    if (thrown.name === 'AbortError') return new CoveyError('cancelled', thrown.message, { cause: thrown });
    return new CoveyError('internal', thrown.message, { cause: thrown });
  }
  return new CoveyError('internal', String(thrown));
}

/** Returns a `catch` handler that ignores only the errors with this code. */
export const ignoreCode =
  (code: ErrorCode) =>
  (thrown: unknown): undefined => {
    if (asCoveyError(thrown).code !== code) throw thrown;
  };

/** Returns the result of `read`, or undefined if it throws `invalid`. Other errors propagate. */
export function unlessInvalid<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (thrown) {
    if (thrown instanceof CoveyError && thrown.code === 'invalid') return undefined;
    throw thrown;
  }
}

export const nodeNotFoundError = (node: string): CoveyError =>
  new CoveyError('not-found', `There is no node ${node}.`, {
    hint: 'Run `covey node list` to list the nodes.',
  });

export const serviceNotFoundError = (app: string, service: string, known: Iterable<string>): CoveyError =>
  new CoveyError('not-found', `${app} has no service ${service}.`, {
    hint: `Choose one of these services: ${[...known].join(', ')}.`,
  });

/** Returns the error for an aborted call. That is the signal's reason if it is a CoveyError. */
export function abortError(signal: AbortSignal, label: string): CoveyError {
  const reason: unknown = signal.reason;
  if (reason instanceof CoveyError) return reason;
  const timedOut = reason instanceof Error && reason.name === 'TimeoutError';
  return timedOut
    ? new CoveyError('timeout', `${label} timed out.`)
    : new CoveyError('cancelled', `${label} was cancelled.`);
}

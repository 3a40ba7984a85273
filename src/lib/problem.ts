/** `error`: a status problem. `warning`: a warning of an operation. `notice`: a status notice. */
export type Severity = 'error' | 'warning' | 'notice';

/**
 * A condition that covey reports. Code selects problems by their fields and never parses
 * `message`. `covey.v1.Problem` is the same type in the API.
 */
export interface Problem {
  /** The category, for example `replica`. */
  readonly kind: string;
  /** The condition within the category, for example `replica-late`. */
  readonly reason: string;
  readonly severity: Severity;
  /** The full name of the affected app. */
  readonly app?: string;
  readonly node?: string;
  /** The full name of the affected volume. */
  readonly volume?: string;
  /** Any other affected object, for example a container, a host name or a doctor check. */
  readonly subject?: string;
  /** Complete sentences on one line. */
  readonly message: string;
  /** What to do about it, in complete sentences. */
  readonly fix?: string;
}

/** Returns the message and the fix as one line, for the string fields of the API. */
export function problemText({ message, fix }: Pick<Problem, 'message' | 'fix'>): string {
  return fix ? `${message} ${fix}` : message;
}

/** Returns a key that stays the same while the problem lasts, even if its message changes. */
export function problemKey({ kind, reason, app, node, volume, subject }: Omit<Problem, 'severity'>): string {
  return JSON.stringify([kind, reason, app, node, volume, subject].map((field) => field ?? ''));
}

/** Derives the string fields of `StatusReply` from its `details`. */
export function statusTexts(
  details: readonly Partial<Record<'kind' | 'severity' | 'message' | 'fix', string>>[],
): { problems: string[]; kinds: string[]; notices: string[] } {
  const errors = details.filter(({ severity }) => severity === 'error');
  const notices = details.filter(({ severity }) => severity === 'notice');
  const textOf = ({ message = '', fix }: (typeof details)[number]) => problemText({ message, fix });
  return {
    problems: errors.map(textOf),
    kinds: errors.map(({ kind = '' }) => kind),
    notices: notices.map(textOf),
  };
}

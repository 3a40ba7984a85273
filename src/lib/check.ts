import { asCoveyError, CoveyError } from './errors.ts';
import { joinSentences, singleLine } from './output-block.ts';
import { unlessAborted } from './unless-aborted.ts';

/** A warning is a risk that has no effect yet. An error already has one. */
type State = 'ok' | 'warning' | 'error';

/** The result of a check. `found` describes it for users, on one line. */
export interface Finding {
  state: State;
  found: string;
  /** The fix as complete sentences, with the exact command if there is one. Empty if `ok`. */
  hint: string;
  /** The object that was found. It also distinguishes several findings of one check for an app. */
  subject?: string;
  /** The figures of the check `os updates`. */
  osUpdates?: { securityUpdates: number; rebootRequired: boolean };
  /** The parts of this finding that each concern one app. Gossip sends these instead. */
  apps?: readonly AppFinding[];
}

/** A finding that mentions only one app, so that the app's tenant may see it. */
export interface AppFinding extends Omit<Finding, 'apps'> {
  app: string;
  /** The reason of the status problem. docs/reference/problems.md lists the values. */
  reason:
    | 'out-of-memory'
    | 'out-of-processes'
    | 'crash-loop'
    | 'store-filled'
    | 'disk-filled'
    | 'disk-limit-exceeded'
    | 'cron-job-failed'
    | 'update-failed'
    | 'replica-rebuild-failed'
    | 'history-not-copied'
    | 'freeze-long'
    | 'bind-address-missing'
    | 'link-broken'
    | 'site-exposed'
    | 'service-name-ambiguous';
}

/** A read-only check of one aspect of a node. */
export interface Check {
  name: string;
  /** The fix to suggest if the check itself fails to run. */
  hint: string;
  /**
   * Runs the check. A thrown error becomes an error finding. The signal aborts on timeout or if the
   * caller cancels.
   */
  run(signal: AbortSignal): Promise<Finding>;
}

/** Creates checks from functions by name. They share the hint for when a check fails to run. */
export const defineChecks = (hint: string, runners: Record<string, Check['run']>): Check[] =>
  Object.entries(runners).map(([name, run]) => ({ name, hint, run }));

export const okFinding = (found: string): Finding => ({ state: 'ok', found, hint: '' });
export const warningFinding = (found: string, hint: string): Finding => ({ state: 'warning', found, hint });
export const errorFinding = (found: string, hint: string): Finding => ({ state: 'error', found, hint });

const severity: Record<State, number> = { ok: 0, warning: 1, error: 2 };

/**
 * Combines findings into one with the most severe state. It includes the `ok` findings only if all
 * are `ok`.
 */
export function combineFindings(findings: readonly Finding[]): Finding {
  const problems = findings.filter(({ state }) => state !== 'ok');
  const reported = problems.length > 0 ? problems : findings;
  const states = reported.map(({ state }) => state).toSorted((a, b) => severity[b] - severity[a]);
  const distinct = (texts: readonly string[]) => [...new Set(texts.filter((text) => text !== ''))];
  return {
    state: states[0] ?? 'ok',
    found: distinct(reported.map(({ found }) => found.replace(/\.$/, ''))).join('; '),
    hint: joinSentences(distinct(reported.map(({ hint }) => hint))),
  };
}

/** Combines the findings of a check that reports apps. Returns `healthy` if there are none. */
export function combineAppFindings(apps: readonly AppFinding[], healthy: string): Finding {
  return apps.length === 0 ? okFinding(healthy) : { ...combineFindings(apps), apps };
}

export interface CheckResult extends Finding {
  check: string;
}

/** Runs the checks of this node. Rejects only with the reason of the signal. */
export type RunNodeChecks = (signal: AbortSignal) => Promise<CheckResult[]>;

const CHECK_TIMEOUT_MS = 5_000;

/** Runs all checks concurrently. A check that throws or times out yields an error finding. */
export async function runChecks(
  allChecks: readonly Check[],
  signal: AbortSignal,
  timeoutMs = CHECK_TIMEOUT_MS,
): Promise<CheckResult[]> {
  const found = await Promise.all(allChecks.map((check) => runCheck(check, signal, timeoutMs)));
  if (signal.aborted) throw asCoveyError(signal.reason);
  return found;
}

async function runCheck(check: Check, signal: AbortSignal, timeoutMs: number): Promise<CheckResult> {
  const { name, hint } = check;
  const limit = AbortSignal.timeout(timeoutMs);
  const checkSignal = AbortSignal.any([signal, limit]);
  try {
    // A check that ignores its signal must not delay the other results.
    return { check: name, ...(await unlessAborted(check.run(checkSignal), checkSignal)) };
  } catch (thrown) {
    const timeoutError = new CoveyError('timeout', `The check timed out after ${timeoutMs / 1000} s.`);
    const { message } = limit.aborted ? timeoutError : asCoveyError(thrown);
    return { check: name, ...errorFinding(singleLine(message), hint) };
  }
}

import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences, singleLine } from '../lib/output-block.ts';

/** How it stands: a warning does no harm yet, an error does. */
type State = 'ok' | 'warning' | 'error';

/** What a check found, for people, on one line. */
export interface Finding {
  state: State;
  found: string;
  /** The fix as complete sentences, with the exact command if there is one. Empty if `ok`. */
  hint: string;
  /** The parts of this finding that each concern one app. Gossip sends these instead. */
  apps?: readonly AppFinding[];
}

/** A finding that mentions one app only, so that the app's tenant may see it. */
export interface AppFinding extends Omit<Finding, 'apps'> {
  app: string;
  /** The reason of the status problem. docs/reference/problems.md lists the values. */
  reason: 'cron-job-failed' | 'update-failed' | 'bind-address-missing' | 'service-name-ambiguous';
  /** Distinguishes several findings of one check for the same app. */
  subject?: string;
}

/** One look at one thing of a node. It changes nothing. */
export interface Check {
  name: string;
  /** How to mend what hinders the look itself. */
  hint: string;
  /** May throw, which is an error too. The signal is the check's deadline and the caller's. */
  look(signal: AbortSignal): Promise<Finding>;
}

/** Checks by name, of which one hint says how to mend what hinders the look itself. */
export const checks = (hint: string, looks: Record<string, Check['look']>): Check[] =>
  Object.entries(looks).map(([name, look]) => ({ name, hint, look }));

export const ok = (found: string): Finding => ({ state: 'ok', found, hint: '' });
export const warning = (found: string, hint: string): Finding => ({ state: 'warning', found, hint });
export const error = (found: string, hint: string): Finding => ({ state: 'error', found, hint });

const gravity: Record<State, number> = { ok: 0, warning: 1, error: 2 };

/** One finding for several: what is not ok, with the gravest state; where all is ok, all of it. */
export function together(findings: readonly Finding[]): Finding {
  const wrong = findings.filter(({ state }) => state !== 'ok');
  const told = wrong.length > 0 ? wrong : findings;
  const states = told.map(({ state }) => state).toSorted((a, b) => gravity[b] - gravity[a]);
  const distinct = (texts: readonly string[]) => [...new Set(texts.filter((text) => text !== ''))];
  return {
    state: states[0] ?? 'ok',
    found: distinct(told.map(({ found }) => found.replace(/\.$/, ''))).join('; '),
    hint: joinSentences(distinct(told.map(({ hint }) => hint))),
  };
}

/** Combines the findings of a check that reports apps. Returns `healthy` if there are none. */
export function combineAppFindings(apps: readonly AppFinding[], healthy: string): Finding {
  return apps.length === 0 ? ok(healthy) : { ...together(apps), apps };
}

export interface Examined extends Finding {
  check: string;
}

/** Examines this node. Rejects only with the reason of the signal. */
export type Examine = (signal: AbortSignal) => Promise<Examined[]>;

/** How long one check may take, in milliseconds. */
const DEADLINE = 5_000;

/** Runs all checks at once. One that throws, or gives no answer in time, is a finding too. */
export async function examine(
  checks: readonly Check[],
  signal: AbortSignal,
  deadline = DEADLINE,
): Promise<Examined[]> {
  const found = await Promise.all(checks.map((check) => examined(check, signal, deadline)));
  if (signal.aborted) throw asCoveyError(signal.reason);
  return found;
}

async function examined(check: Check, signal: AbortSignal, deadline: number): Promise<Examined> {
  const { name, hint } = check;
  const limit = AbortSignal.timeout(deadline);
  const bounded = AbortSignal.any([signal, limit]);
  try {
    // What does not heed its signal must not hold up the others.
    return { check: name, ...(await Promise.race([check.look(bounded), aborted(bounded)])) };
  } catch (thrown) {
    const late = new CoveyError('timeout', `The check timed out after ${deadline / 1000} s.`);
    const { message } = limit.aborted ? late : asCoveyError(thrown);
    return { check: name, ...error(singleLine(message), hint) };
  }
}

function aborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    if (signal.aborted) reject(signal.reason);
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
  });
}

import { type SeenApp, type Sight, withTexts } from '../../access/sight.ts';
import { normaliseRepo, projectOf } from '../../app/identity.ts';
import type { ViewedApp } from '../../cluster/view.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { WARNING_REASONS } from '../../lib/warnings.ts';
import { STATUS_REASONS } from '../status/reasons.ts';

/** An app as `createSight` wants it. Whose an unreadable one is can't be read: the operators'. */
export function seenApp(app: ViewedApp): SeenApp {
  const { name } = app;
  const of = { name, project: projectOf(name) };
  if (!('record' in app))
    return { ...of, owner: undefined, repo: '', master: '', slave: undefined, volumes: [] };
  const { owner, repo_url: repo, master, slave, volumes } = app.record;
  return {
    ...of,
    owner: owner ?? undefined,
    repo: normaliseRepo(repo),
    master,
    slave: slave ?? undefined,
    volumes,
  };
}

/** The same error as a tenant is told it; its cause has what others read. */
export function seenError(thrown: unknown, text: (text: string) => string): CoveyError {
  const { code, message, hint } = asCoveyError(thrown);
  const shown = hint === undefined ? {} : { hint: text(hint) };
  // What a tenant is told where others read which app is in the way.
  return new CoveyError(code, text(message), { cause: thrown, ...shown });
}

const PROBLEM_CONSTANTS: ReadonlySet<string> = new Set([
  ...Object.entries(STATUS_REASONS).flatMap(([reason, { kind, severity }]) => [reason, kind, severity]),
  ...Object.entries(WARNING_REASONS).flatMap(([kind, reasons]) => [...reasons, kind, 'warning']),
]);

/**
 * Redacts every string of a reply, except the constants of problems and warnings. Otherwise another
 * app's volume named `backup` would corrupt the reason `backup-late`.
 */
export function redactForTenant<T>(reply: T, sight: Sight): T {
  return withTexts(reply, (text) => (PROBLEM_CONSTANTS.has(text) ? text : sight.text(text)));
}

import { type Problem, problemKey } from '../lib/problem.ts';
import { groupWarnings, hasReason, type WarningReason } from '../lib/warnings.ts';
import { sanitizeLine } from './output.ts';

/** Formats the warnings of one operation, so that a command shows each warning and fix once. */
export interface WarningPrinter {
  /** Returns the lines for a complete list, such as the warnings of a plan. */
  list(warnings: readonly Problem[]): string[];
  /**
   * Returns the lines for a streamed warning. Its fix is deferred, because more warnings with that
   * fix may follow: a later call returns it.
   */
  next(warning: Problem, prefix?: string): string[];
  /** Returns the deferred fix, if there is one. */
  flush(): string[];
  hasShown(reason: WarningReason, app: string): boolean;
}

const haveSameFix = (a: Problem, b: Problem): boolean =>
  a.reason === b.reason && (a.fix ?? '') === (b.fix ?? '');

/** @param shown the warnings that the command has shown so far; the printer adds to the list */
export function createWarningPrinter(shown: Problem[] = []): WarningPrinter {
  // A plan is computed again after its confirmation, and ages in its messages have changed by then.
  const earlier = new Set(shown.map(problemKey));
  let deferred: { warning: Problem; line: string } | undefined;

  const isShown = (warning: Problem): boolean =>
    shown.some(({ app, message }) => message === warning.message && app === warning.app);

  function flush(): string[] {
    const lines = deferred ? [deferred.line] : [];
    deferred = undefined;
    return lines;
  }

  function next(warning: Problem, prefix = ''): string[] {
    if (isShown(warning)) return [];
    const before = deferred && haveSameFix(deferred.warning, warning) ? [] : flush();
    if (warning.fix && !shown.some((each) => haveSameFix(each, warning)))
      deferred = { warning, line: `${' '.repeat(prefix.length)}    fix: ${sanitizeLine(warning.fix)}` };
    shown.push(warning);
    return [...before, `${prefix}warning: ${sanitizeLine(warning.message)}`];
  }

  return {
    list: (warnings) => {
      const unseen = warnings.filter((warning) => !earlier.has(problemKey(warning)));
      return [...groupWarnings(unseen).flatMap((warning) => next(warning)), ...flush()];
    },
    next,
    flush,
    hasShown: (reason, app) => shown.some((each) => hasReason(each, reason) && each.app === app),
  };
}

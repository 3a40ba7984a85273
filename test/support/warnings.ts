import { expect } from 'vitest';
import { type Problem, problemText } from '../../src/lib/problem.ts';
import type { WarningReason } from '../../src/lib/warnings.ts';

/** Matches a warning with this reason and these fields. */
export const aWarning = (
  reason: WarningReason,
  fields: Partial<Record<keyof Problem, unknown>> = {},
): unknown => expect.objectContaining({ reason, severity: 'warning', ...fields });

/** Returns the message and the fix of each warning. */
export const warningTexts = (warnings: readonly Problem[] = []): string[] => warnings.map(problemText);

export const withReason = (warnings: readonly Problem[], reason: WarningReason): Problem[] =>
  warnings.filter((warning) => warning.reason === reason);

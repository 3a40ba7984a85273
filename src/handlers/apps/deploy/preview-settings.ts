import type { NamedRecord } from '../../../app/record.ts';
import type { AppSettings } from '../../../app/settings/settings.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';

/**
 * Returns the settings of a new preview: those of its original with the other branch, or undefined
 * if the original has none. Variables are not inherited, like secrets. They could give an unreviewed
 * branch the credentials of production systems.
 */
export function inheritedSettings(
  { name, record }: NamedRecord,
  branch: string,
): { settings: AppSettings; warnings: Problem[] } | undefined {
  if (!record.settings) return undefined;
  const { variables, source, ...others } = record.settings;
  const settings = { ...others, ...(source?.kind === 'git' && { source: { ...source, branch } }) };
  const names = [...new Set(variables?.names.map((variable) => variable.name))];
  if (names.length === 0) return { settings, warnings: [] };
  const warning = createWarning('variable-unset', {
    message: `A preview does not get the variables of ${name}: ${names.join(', ')}.`,
    fix: "Give them defaults in the branch's compose file. Once the preview runs, set its own values with `covey env set`.",
  });
  return { settings, warnings: [warning] };
}

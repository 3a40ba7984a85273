import type { AppSettings } from '../../app/settings/settings.ts';
import type { AppSummary } from '../../app/settings/summary.ts';
import type { UpRequest__Output as UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { templateIdOf } from '../../lib/catalog.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { createWarning } from '../../lib/warnings.ts';

/**
 * Warns about the variables that a request sets or removes without any effect.
 * @param settings the requested settings, which still list the variables from before the request
 */
export function ineffectiveVariableWarnings(
  { app, variables }: Pick<UpRequest, 'app' | 'variables'>,
  settings: AppSettings,
  summary: AppSummary | undefined,
): Problem[] {
  if (!variables) return [];
  const assigned = [...variables.set.map(({ name }) => name), ...variables.generate];
  const unused = (summary?.unusedVariables ?? []).filter((name) => assigned.includes(name));
  const present = [
    ...(settings.variables?.names ?? []),
    ...variables.files.flatMap((file) => file.variables),
  ];
  const unknown = variables.unset.filter((name) => !present.some((each) => each.name === name));
  return [
    ...(unused.length > 0 ? [unusedWarning(app, unused, settings)] : []),
    ...(unknown.length > 0 ? [unknownWarning(app, unknown)] : []),
  ];
}

function unusedWarning(app: string, names: readonly string[], { source }: AppSettings): Problem {
  const subject = names.join(', ');
  const isSingle = names.length === 1;
  const name = isSingle ? subject : 'NAME';
  const edit = `add \`${name}: \${${name}}\` to the service's \`environment\` in the compose file`;
  const template = source?.kind === 'upload' ? source.template : undefined;
  return createWarning('variable-unused', {
    subject,
    message: isSingle
      ? `No service uses the variable ${subject}, so it has no effect.`
      : `No service uses the variables ${subject}, so they have no effect.`,
    fix: template
      ? `To pass a variable on, run \`covey catalog export ${shellQuote(templateIdOf(template))} DIR\`, ${edit}, and run \`covey up DIR --name ${app}\`.`
      : `To pass a variable on, ${edit}, and deploy that change.`,
  });
}

function unknownWarning(app: string, names: readonly string[]): Problem {
  // Text after "=" would be a value, which a warning must not contain.
  const subject = names.map((name) => name.replace(/=.*/s, '=…')).join(', ');
  return createWarning('variable-unused', {
    subject,
    message: `${app} has no variable ${subject}, so that removal has no effect.`,
    fix: `To see the names, run \`covey env list ${app}\`.`,
  });
}

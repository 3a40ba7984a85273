// Finds the variables of an `Up` request that would have no effect.
import { isServiceVariable, splitVariableName } from '../../app/settings/service-variables.ts';
import type { AppSettings } from '../../app/settings/settings.ts';
import type { AppSummary } from '../../app/settings/summary.ts';
import type { UpRequest__Output as UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { createWarning } from '../../lib/warnings.ts';

type VariableRequest = Pick<UpRequest, 'app' | 'variables'>;

/** Returns the names of the variables that a request sets by name or generates. */
const assignedVariablesOf = ({ variables }: VariableRequest): string[] =>
  variables ? [...variables.set.map(({ name }) => name), ...variables.generate] : [];

function unusedVariablesOf(request: VariableRequest, summary: AppSummary | undefined): string[] {
  const assigned = assignedVariablesOf(request);
  return (summary?.unusedVariables ?? []).filter((name) => assigned.includes(name));
}

const servicesOf = (summary: AppSummary | undefined): string[] =>
  summary?.services.map(({ name }) => name) ?? [];

/** @throws CoveyError `not-found` if the request sets a variable for a service that the release does not have */
export function assertVariableServicesExist(request: VariableRequest, summary: AppSummary | undefined): void {
  const unknown = unusedVariablesOf(request, summary).find(isServiceVariable);
  if (unknown === undefined) return;
  const { service } = splitVariableName(unknown);
  throw new CoveyError(
    'not-found',
    `Cannot set ${unknown}, because ${request.app} has no service ${service}.`,
    {
      hint: `Nothing was changed. Use one of its services: ${servicesOf(summary).join(', ')}.`,
    },
  );
}

/**
 * Warns about the variables that a request sets or removes without any effect.
 * @param settings the requested settings, which still list the variables from before the request
 */
export function ineffectiveVariableWarnings(
  request: VariableRequest,
  settings: AppSettings,
  summary: AppSummary | undefined,
): Problem[] {
  const { app, variables } = request;
  if (!variables) return [];
  const unused = unusedVariablesOf(request, summary);
  const present = [
    ...(settings.variables?.names ?? []),
    ...variables.files.flatMap((file) => file.variables),
  ].map(({ name }) => name);
  const unknown = variables.unset.filter((name) => !present.includes(name));
  const assigned = assignedVariablesOf(request);
  const overriding = present
    .filter((name) => isServiceVariable(name) && assigned.includes(splitVariableName(name).name))
    .filter((name) => !assigned.includes(name) && !variables.unset.includes(name));
  return [
    ...(unused.length > 0 ? [unusedWarning(app, unused, servicesOf(summary))] : []),
    ...overriding.map((name) => overriddenWarning(app, name)),
    ...(unknown.length > 0 ? [unknownWarning(app, unknown)] : []),
  ];
}

function unusedWarning(app: string, names: readonly string[], services: readonly string[]): Problem {
  const subject = names.join(', ');
  const isSingle = names.length === 1;
  const [service = 'SERVICE'] = services.length === 1 ? services : [];
  const target = `${service}:${isSingle ? subject : 'NAME'}`;
  const choice = services.length > 1 ? ` The services are ${services.join(', ')}.` : '';
  return createWarning('variable-unused', {
    subject,
    message: isSingle
      ? `No service uses the variable ${subject}, so it has no effect.`
      : `No service uses the variables ${subject}, so they have no effect.`,
    fix: `To pass a variable to a service, run \`covey env set ${app} ${shellQuote(target)}\`.${choice}`,
  });
}

function overriddenWarning(app: string, fullName: string): Problem {
  const { service, name } = splitVariableName(fullName);
  return createWarning('variable-unused', {
    subject: fullName,
    message: `The service ${service} does not get the new value of ${name}, because ${fullName} takes precedence.`,
    fix: `Change it with \`covey env set ${app} ${shellQuote(fullName)}\`, or run \`covey env remove ${app} ${shellQuote(fullName)}\`.`,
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

import type { ProjectModel } from '../../../app/compose/model.ts';
import { escapeText } from '../../../app/definition/model-text.ts';
import { splitVariableName } from '../../../app/settings/service-variables.ts';
import { type AppVariable, PREVIEW_VARIABLE_PREFIX } from '../../../app/settings/variables.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { LoadFindings } from './variable-findings.ts';

/**
 * Adds each `SERVICE:NAME` to the environment of its service. This precedes the settings and the
 * tenant policy, which therefore treat the variable as if the compose file had it.
 */
export function withServiceVariables(model: ProjectModel, variables: readonly AppVariable[]): ProjectModel {
  const passed = variables
    .map(({ name, value }) => ({ ...splitVariableName(name), value }))
    .filter(({ name }) => !name.startsWith(PREVIEW_VARIABLE_PREFIX));
  const services = Object.entries(model.services).map(([key, service]) => {
    const own = passed.flatMap((each) => (each.service === key ? [[each.name, escapeText(each.value)]] : []));
    if (own.length === 0) return [key, service];
    return [key, { ...service, environment: { ...service.environment, ...Object.fromEntries(own) } }];
  });
  return { ...model, services: Object.fromEntries(services) };
}

/**
 * Reports the variables of services that the project does not have. They stay stored, because a value
 * cannot be read back, and a later release may have the service again.
 * @param services includes those of inactive profiles
 */
export function missingServiceFindings(
  app: string,
  variables: readonly AppVariable[],
  services: ReadonlySet<string>,
): LoadFindings {
  const byService = Map.groupBy(
    variables.map(({ name }) => name),
    (name) => splitVariableName(name).service,
  );
  const missing = [...byService].filter(([service]) => service !== undefined && !services.has(service));
  return {
    problems: [],
    unusedVariables: missing.flatMap(([, names]) => names),
    warnings: missing.map(([service, names]) =>
      createWarning('variable-unused', {
        subject: names.join(', '),
        message: `The project has no service ${service}, so no container gets ${names.join(', ')}.`,
        fix: `If another service needs a value, run \`covey env set ${app} SERVICE:NAME\`. Then run \`covey env remove ${app} ${names.map(shellQuote).join(' ')}\`.`,
      }),
    ),
  };
}

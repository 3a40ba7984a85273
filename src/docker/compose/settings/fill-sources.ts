import type { ProjectModel } from '../../../app/compose/model.ts';
import { escapeText } from '../../../app/definition/model-text.ts';
import { SECRET_VALUE_KEY } from './variable-findings.ts';

/**
 * Fills in the values that compose would read only when it starts a container: those of secrets and
 * configs with `environment`, and of valueless variables whose names were withheld from compose.
 */
export function fillSources(model: ProjectModel, values: ReadonlyMap<string, string>): ProjectModel {
  const escaped = (name: string | null | undefined) => {
    const value = values.get(name ?? '');
    return value === undefined ? undefined : escapeText(value);
  };
  const secrets = Object.entries(model.secrets ?? {}).map(([key, declared]) => {
    const { [SECRET_VALUE_KEY]: _, content: __, ...secret } = declared ?? {};
    const value = escaped(secret.environment);
    return [key, value === undefined ? secret : { ...secret, [SECRET_VALUE_KEY]: value }];
  });
  const configs = Object.entries(model.configs ?? {}).map(([key, config]) => {
    const { environment, ...rest } = config ?? {};
    const content = escaped(environment);
    return [key, content === undefined ? config : { ...rest, content }];
  });
  const services = Object.entries(model.services).map(([key, service]) => {
    if (!service.environment) return [key, service];
    const filled = Object.entries(service.environment).map(([name, value]) => [
      name,
      value ?? escaped(name) ?? null,
    ]);
    return [key, { ...service, environment: Object.fromEntries(filled) }];
  });
  return {
    ...model,
    services: Object.fromEntries(services),
    ...(secrets.length > 0 && { secrets: Object.fromEntries(secrets) }),
    ...(configs.length > 0 && { configs: Object.fromEntries(configs) }),
  };
}

import { z } from 'zod';
import type { ProjectModel, ProjectService } from '../../app/compose/model.ts';
import { type SecretFile, secretFileSchema } from './secret-files.ts';

/** The key in a pinned file that lists the secret variables of each service, and their files. */
const VARIABLES_KEY = 'x-covey-variables';

const recordedSchema = z.object({
  files: z.array(secretFileSchema),
  services: z.record(z.string(), z.array(z.string())),
});

/** Returns the variables that services declare without a value (`NAME:`). */
export function valuelessVariables(model: ProjectModel): string[] {
  const all = Object.values(model.services).flatMap(({ environment }) => valuelessIn(environment));
  return [...new Set(all)];
}

const valuelessIn = (environment: ProjectService['environment']): string[] =>
  Object.entries(environment ?? {}).flatMap(([name, value]) => (value === null ? [name] : []));

/**
 * Makes compose read the variables in `names` from in-memory env files, also if it is run manually.
 * The pinned file therefore contains none of the values. Docker still stores them with the
 * container and shows them.
 */
export function withVariableFiles(
  model: ProjectModel,
  { directory: dir, project, names }: { directory: string; project: string; names: readonly string[] },
): ProjectModel {
  if (names.length === 0) return model;
  const { services, ...rest } = model;
  const files = new Map<string, SecretFile>();
  const namesByService: Record<string, string[]> = {};
  const changedServices = Object.entries(services).map(([key, each]) => {
    const { environment, ...others } = each;
    const secretNames = valuelessIn(environment).filter((name) => names.includes(name));
    if (secretNames.length === 0) return [key, each];
    namesByService[key] = secretNames;
    const paths = secretNames.map((name) => {
      const path = `${dir}/${project}/variables/${name}`;
      const optional = Boolean(each.profiles?.length) && (files.get(path)?.optional ?? true);
      files.set(path, { path, name, uid: 0, gid: 0, mode: 0o400, optional, isVariable: true });
      // The file does not exist on a node that only loads the model, such as a slave.
      return { path, required: false };
    });
    const remaining = Object.entries(environment ?? {}).filter(([name]) => !secretNames.includes(name));
    return [key, { ...others, environment: Object.fromEntries(remaining), env_file: paths }];
  });
  return {
    ...rest,
    services: Object.fromEntries(changedServices),
    [VARIABLES_KEY]: { files: [...files.values()], services: namesByService },
  };
}

/** Reverses `withVariableFiles`, and removes the values that compose has read from the files. */
export function withoutVariableFiles(model: ProjectModel): ProjectModel {
  const { services, [VARIABLES_KEY]: stored, ...rest } = model;
  const recorded = recordedSchema.safeParse(stored).data;
  if (recorded === undefined) return model;
  const changedServices = Object.entries(services).map(([key, each]) => {
    const secretNames = recorded.services[key];
    if (secretNames === undefined) return [key, each];
    const { env_file: _, environment, ...others } = each;
    const valueless = Object.fromEntries(secretNames.map((name) => [name, null]));
    return [key, { ...others, environment: { ...environment, ...valueless } }];
  });
  return { ...rest, services: Object.fromEntries(changedServices) };
}

export function variableFilesOf(model: ProjectModel | undefined): SecretFile[] {
  return recordedSchema.safeParse(model?.[VARIABLES_KEY]).data?.files ?? [];
}

/** Returns an env file line that compose parses as exactly this value. */
export function formatEnvFileLine(name: string, value: string): string {
  const escaped = value
    .replace(/[\\"$]/g, (character) => `\\${character}`)
    .replaceAll('\n', '\\n')
    .replaceAll('\r', '\\r');
  return `${name}="${escaped}"\n`;
}

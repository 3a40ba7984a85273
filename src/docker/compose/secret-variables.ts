import { z } from 'zod';
import { type SecretFile, secretFileSchema } from './secret-files.ts';

/** The key in a pinned file that lists the secret variables of each service, and their files. */
const VARIABLES_KEY = 'x-covey-variables';

const config = z.looseObject({
  services: z
    .record(
      z.string(),
      z.looseObject({
        environment: z.record(z.string(), z.unknown()).nullish(),
        env_file: z.unknown().optional(),
        profiles: z.array(z.string()).nullish(),
      }),
    )
    .default({}),
  [VARIABLES_KEY]: z
    .object({ files: z.array(secretFileSchema), services: z.record(z.string(), z.array(z.string())) })
    .optional(),
});

/** Returns the variables that services declare without a value (`NAME:`). */
export function valuelessVariables(model: unknown): string[] {
  const all = Object.values(config.parse(model).services).flatMap(({ environment }) =>
    valuelessIn(environment),
  );
  return [...new Set(all)];
}

const valuelessIn = (environment: Record<string, unknown> | null | undefined): string[] =>
  Object.entries(environment ?? {}).flatMap(([name, value]) => (value === null ? [name] : []));

/**
 * Makes compose read the variables in `names` from in-memory env files, also if it is run manually.
 * The pinned file therefore contains none of the values. Docker still stores them with the
 * container and shows them.
 */
export function withVariableFiles(
  model: unknown,
  { directory: dir, project, names }: { directory: string; project: string; names: readonly string[] },
): unknown {
  if (names.length === 0) return model;
  const { services, ...rest } = config.parse(model);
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
export function withoutVariableFiles(model: unknown): unknown {
  const { data } = config.safeParse(model);
  if (data?.[VARIABLES_KEY] === undefined) return model;
  const { services, [VARIABLES_KEY]: recorded, ...rest } = data;
  const changedServices = Object.entries(services).map(([key, each]) => {
    const secretNames = recorded.services[key];
    if (secretNames === undefined) return [key, each];
    const { env_file: _, environment, ...others } = each;
    const valueless = Object.fromEntries(secretNames.map((name) => [name, null]));
    return [key, { ...others, environment: { ...environment, ...valueless } }];
  });
  return { ...rest, services: Object.fromEntries(changedServices) };
}

export function variableFilesOf(model: unknown): SecretFile[] {
  return config.safeParse(model).data?.[VARIABLES_KEY]?.files ?? [];
}

/** Returns an env file line that compose parses as exactly this value. */
export function formatEnvFileLine(name: string, value: string): string {
  const escaped = value
    .replace(/[\\"$]/g, (character) => `\\${character}`)
    .replaceAll('\n', '\\n')
    .replaceAll('\r', '\\r');
  return `${name}="${escaped}"\n`;
}

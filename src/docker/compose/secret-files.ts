import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';

/** In a sealed file: the secrets that are there as files, and what the repository declares. */
const KEPT = 'x-covey-secrets';

/** A secret as some services ask for it: a file of that owner and mode. */
export const secretFile = z.object({
  path: z.string(),
  /** As `covey secret` calls it. */
  name: z.string(),
  uid: z.int(),
  gid: z.int(),
  mode: z.int(),
  /** Only services behind a profile ask for it: the others start without it. */
  optional: z.boolean(),
  /** It has a line for compose, which gives the value to containers as a variable. */
  isVariable: z.boolean().optional(),
});
export type SecretFile = z.output<typeof secretFile>;

/** A release that may ask for secrets. */
export interface AskingRelease {
  dir: string;
  project: string;
  /** The tenant whose app it is; undefined: the operators'. */
  owner: string | undefined;
}

/** Where they are: in memory, never on a disk. */
export interface SecretFiles {
  /** The same path on the host and in the peer's container. */
  folder: string;
  /** Those of the names that are kept for the app. Errors: where one of them can't be read. */
  kept(release: AskingRelease, names: readonly string[], signal: AbortSignal | undefined): Promise<string[]>;
  /** Has them in place while `work` starts containers of the release in `dir`. */
  during<T>(
    release: AskingRelease & { files: readonly SecretFile[] },
    work: () => Promise<T>,
    signal: AbortSignal | undefined,
  ): Promise<T>;
}

const number = z.union([z.string(), z.number()]).nullish();
const asked = z.looseObject({
  source: z.string(),
  target: z.string().nullish(),
  uid: number,
  gid: number,
  /** A number, or octal digits, as compose's versions print it. */
  mode: number,
});
type Asked = z.output<typeof asked>;

const declared = z.looseObject({ external: z.boolean().nullish(), name: z.string().nullish() });

const mount = z.looseObject({ source: z.string().nullish() });

const service = z.looseObject({
  secrets: z.array(asked).nullish(),
  volumes: z.array(mount).nullish(),
  profiles: z.array(z.string()).nullish(),
});

const config = z.looseObject({
  services: z.record(z.string(), service).default({}),
  secrets: z.record(z.string(), declared).nullish(),
  [KEPT]: z
    .object({
      files: z.array(secretFile),
      /** As the repository has them: the external ones, and all that services ask for. */
      secrets: z.record(z.string(), declared),
      services: z.record(z.string(), z.array(asked)),
    })
    .optional(),
});

/**
 * Mounts external secrets, which compose refuses, as files below `folder`. As mounts, not as
 * compose's own `file:`, which ignores owner and mode. Docker refuses to start a container whose
 * file is missing, and makes no folder in its place.
 */
export function withSecretFiles(read: unknown, { folder, project }: { folder: string; project: string }) {
  const { services, secrets, ...rest } = config.parse(read);
  const external = Object.entries(secrets ?? {}).filter(([, each]) => each.external);
  if (external.length === 0) return read;
  const names = new Map(external.map(([key, { name }]) => [key, name ?? key]));
  const files = new Map<string, SecretFile>();
  const before: Record<string, Asked[]> = {};
  const after = Object.entries(services).map(([key, each]) => {
    const all = each.secrets ?? [];
    const own = all.filter(({ source }) => names.has(source));
    if (own.length === 0) return [key, each];
    before[key] = all;
    const mounts = own.map((one) => {
      const made = fileOf(one, names.get(one.source) ?? one.source, `${folder}/${project}`);
      const isOptional = Boolean(each.profiles?.length) && (files.get(made.path)?.optional ?? true);
      files.set(made.path, { ...made, optional: isOptional });
      return {
        type: 'bind',
        source: made.path,
        target: targetOf(one),
        read_only: true,
        bind: { create_host_path: false },
      };
    });
    const { secrets: _, ...others } = each;
    const left = all.filter((one) => !own.includes(one));
    const volumes = [...(each.volumes ?? []), ...mounts];
    return [key, { ...others, ...(left.length > 0 && { secrets: left }), volumes }];
  });
  const left = Object.entries(secrets ?? {}).filter(([key]) => !names.has(key));
  return {
    ...rest,
    services: Object.fromEntries(after),
    ...(left.length > 0 && { secrets: Object.fromEntries(left) }),
    [KEPT]: { files: [...files.values()], secrets: Object.fromEntries(external), services: before },
  };
}

/** What the repository declares, of what `withSecretFiles` made; all else stays as it is. */
export function withoutSecretFiles(read: unknown): unknown {
  const { data } = config.safeParse(read);
  if (data?.[KEPT] === undefined) return read;
  const { services, secrets, [KEPT]: kept, ...rest } = data;
  const paths = kept.files.map(({ path }) => path);
  const after = Object.entries(services).map(([key, each]) => {
    const before = kept.services[key];
    if (before === undefined) return [key, each];
    const { volumes, secrets: _, ...others } = each;
    const left = (volumes ?? []).filter(({ source }) => !paths.includes(source ?? ''));
    return [key, { ...others, secrets: before, ...(left.length > 0 && { volumes: left }) }];
  });
  // Compose prints those alone that a service asks for, which may be behind a profile.
  const used = Object.keys(services).flatMap((key) => kept.services[key] ?? []);
  const external = Object.entries(kept.secrets).filter(([key]) => used.some(({ source }) => source === key));
  const all = { ...secrets, ...Object.fromEntries(external) };
  return {
    ...rest,
    services: Object.fromEntries(after),
    ...(Object.keys(all).length > 0 && { secrets: all }),
  };
}

/** The files that a sealed release needs before its containers start. */
export function secretFilesOf(read: unknown): SecretFile[] {
  return config.safeParse(read).data?.[KEPT]?.files ?? [];
}

function fileOf(
  { source, uid, gid, mode }: Asked,
  name: string,
  folder: string,
): Omit<SecretFile, 'optional'> {
  // It is the name of a file; `covey secret` takes no other either.
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/.test(name))
    throw new CoveyError('invalid', `${JSON.stringify(name)} is not a valid secret name.`, {
      hint: 'Use at most 64 letters, digits, ".", "_" and "-", and start with a letter or digit.',
    });
  const id = (value: z.output<typeof number>, what: string) => {
    if (/^\d{1,9}$/.test(`${value ?? 0}`)) return Number(value ?? 0);
    throw new CoveyError('invalid', `The \`${what}\` of secret ${source} must be a number, not "${value}".`);
  };
  const owner = { uid: id(uid, 'uid'), gid: id(gid, 'gid') };
  // Without an owner everybody in the container may read it, as compose's standard has it.
  const usual = uid === undefined || uid === null ? 0o444 : 0o400;
  const bits = typeof mode === 'string' ? Number.parseInt(mode, 8) : (mode ?? usual);
  const place = `${owner.uid}-${owner.gid}-${bits.toString(8)}`;
  return { path: `${folder}/${place}/${name}`, name, ...owner, mode: bits };
}

/** A name means a file in `/run/secrets`. */
function targetOf({ source, target }: Asked): string {
  const named = target || source;
  return named.startsWith('/') ? named : `/run/secrets/${named}`;
}

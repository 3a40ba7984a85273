import { z } from 'zod';
import {
  fileSourceSchema,
  type ProjectModel,
  type SourceReference,
  sourceReferenceSchema,
} from '../../app/compose/model.ts';
import { CoveyError } from '../../lib/errors.ts';
import { SECRET_NAME } from '../../lib/input-rules.ts';

/** The key in a pinned file that lists the secret files and the declarations that they replace. */
const SECRETS_KEY = 'x-covey-secrets';

/** A secret as a file, with the owner and mode that one or more services request. */
export const secretFileSchema = z.object({
  path: z.string(),
  /** The name that `covey secret` uses. */
  name: z.string(),
  uid: z.int(),
  gid: z.int(),
  mode: z.int(),
  /**
   * Whether only services with a profile use the secret, so that the others can start without it.
   */
  optional: z.boolean(),
  /** Whether the file is a one-line env file, from which compose sets a container variable. */
  isVariable: z.boolean().optional(),
});
export type SecretFile = z.output<typeof secretFileSchema>;

/** A release that may use secrets. */
export interface SecretConsumer {
  dir: string;
  project: string;
  /** The tenant who owns the app, or undefined for an operator's app. */
  owner: string | undefined;
}

/** Provides secrets as files, which are stored in memory and never on disk. */
export interface SecretFiles {
  /** The directory of the files. It has the same path on the host and in the peer's container. */
  directory: string;
  /** Returns those of `names` that the app has a stored secret for. Throws if one is unreadable. */
  findStored(
    release: SecretConsumer,
    names: readonly string[],
    signal: AbortSignal | undefined,
  ): Promise<string[]>;
  /** Provides the files while `work` starts containers of the release in `dir`. */
  withFiles<T>(
    release: SecretConsumer & { files: readonly SecretFile[] },
    work: () => Promise<T>,
    signal: AbortSignal | undefined,
  ): Promise<T>;
}

const recordedSchema = z.object({
  files: z.array(secretFileSchema),
  /** The original declarations: the external secrets, and the `secrets` list of each service. */
  secrets: z.record(z.string(), fileSourceSchema),
  services: z.record(z.string(), z.array(sourceReferenceSchema)),
});

/**
 * Replaces external secrets, which compose rejects, with files in `dir`. They are bind mounts,
 * because compose's own `file:` ignores the owner and mode. If a file is missing, Docker fails to
 * start the container instead of creating a directory in its place.
 */
export function withSecretFiles(
  model: ProjectModel,
  { directory: dir, project }: { directory: string; project: string },
): ProjectModel {
  const { services, secrets, ...rest } = model;
  const external = Object.entries(secrets ?? {}).filter(([, each]) => each?.external);
  if (external.length === 0) return model;
  const names = new Map(external.map(([key, each]) => [key, each?.name ?? key]));
  const files = new Map<string, SecretFile>();
  const originalReferences: Record<string, SourceReference[]> = {};
  const changedServices = Object.entries(services).map(([key, each]) => {
    const references = each.secrets ?? [];
    const externalReferences = references.filter(({ source }) => names.has(source));
    if (externalReferences.length === 0) return [key, each];
    originalReferences[key] = references;
    const mounts = externalReferences.map((reference) => {
      const file = fileOf(reference, names.get(reference.source) ?? reference.source, `${dir}/${project}`);
      const isOptional = Boolean(each.profiles?.length) && (files.get(file.path)?.optional ?? true);
      files.set(file.path, { ...file, optional: isOptional });
      return {
        type: 'bind',
        source: file.path,
        target: secretTargetOf(reference),
        read_only: true,
        bind: { create_host_path: false },
      };
    });
    const { secrets: _, ...others } = each;
    const remaining = references.filter((reference) => !externalReferences.includes(reference));
    const volumes = [...(each.volumes ?? []), ...mounts];
    return [key, { ...others, ...(remaining.length > 0 && { secrets: remaining }), volumes }];
  });
  const remaining = Object.entries(secrets ?? {}).filter(([key]) => !names.has(key));
  return {
    ...rest,
    services: Object.fromEntries(changedServices),
    ...(remaining.length > 0 && { secrets: Object.fromEntries(remaining) }),
    [SECRETS_KEY]: {
      files: [...files.values()],
      secrets: Object.fromEntries(external),
      services: originalReferences,
    },
  };
}

/** Reverses `withSecretFiles`. Any other model is returned unchanged. */
export function withoutSecretFiles(model: ProjectModel): ProjectModel {
  const { services, secrets, [SECRETS_KEY]: stored, ...rest } = model;
  const recorded = recordedSchema.safeParse(stored).data;
  if (recorded === undefined) return model;
  const paths = recorded.files.map(({ path }) => path);
  const changedServices = Object.entries(services).map(([key, each]) => {
    const originalReferences = recorded.services[key];
    if (originalReferences === undefined) return [key, each];
    const { volumes, secrets: _, ...others } = each;
    const remaining = (volumes ?? []).filter(({ source }) => !paths.includes(source ?? ''));
    return [
      key,
      { ...others, secrets: originalReferences, ...(remaining.length > 0 && { volumes: remaining }) },
    ];
  });
  // Compose prints only the secrets that an active service uses, so omit those of inactive
  // profiles.
  const used = Object.keys(services).flatMap((key) => recorded.services[key] ?? []);
  const external = Object.entries(recorded.secrets).filter(([key]) =>
    used.some(({ source }) => source === key),
  );
  const restoredSecrets = { ...secrets, ...Object.fromEntries(external) };
  return {
    ...rest,
    services: Object.fromEntries(changedServices),
    ...(Object.keys(restoredSecrets).length > 0 && { secrets: restoredSecrets }),
  };
}

/** Returns the secret files that must exist before the containers of a pinned release start. */
export function secretFilesOf(model: ProjectModel | undefined): SecretFile[] {
  return recordedSchema.safeParse(model?.[SECRETS_KEY]).data?.files ?? [];
}

function fileOf(reference: SourceReference, name: string, dir: string): Omit<SecretFile, 'optional'> {
  // The name becomes a file name.
  if (!SECRET_NAME.test(name))
    throw new CoveyError('invalid', `${JSON.stringify(name)} is not a valid secret name.`, {
      hint: 'Use at most 64 letters, digits, ".", "_" and "-", and start with a letter or digit.',
    });
  const ownership = secretOwnership(reference);
  const subdirectory = `${ownership.uid}-${ownership.gid}-${ownership.mode.toString(8)}`;
  return { path: `${dir}/${subdirectory}/${name}`, name, ...ownership };
}

/** Returns the owner and the mode that a service requests for a secret. Errors: `invalid`. */
export function secretOwnership({
  source,
  uid,
  gid,
  mode,
}: SourceReference): Pick<SecretFile, 'uid' | 'gid' | 'mode'> {
  const id = (value: SourceReference['uid'], key: string) => {
    if (/^\d{1,9}$/.test(`${value ?? 0}`)) return Number(value ?? 0);
    throw new CoveyError('invalid', `The \`${key}\` of secret ${source} must be a number, not "${value}".`);
  };
  const owner = { uid: id(uid, 'uid'), gid: id(gid, 'gid') };
  // Without an owner, every user in the container may read the file, as the Compose specification
  // defines.
  const defaultMode = uid === undefined || uid === null ? 0o444 : 0o400;
  const bits = typeof mode === 'string' ? Number.parseInt(mode, 8) : (mode ?? defaultMode);
  return { ...owner, mode: bits };
}

/** Returns the path in the container. A relative target is a file in `/run/secrets`. */
export function secretTargetOf({ source, target }: SourceReference): string {
  const path = target || source;
  return path.startsWith('/') ? path : `/run/secrets/${path}`;
}

import { createHmac } from 'node:crypto';
import { posix } from 'node:path';
import { z } from 'zod';
import type { ProjectModel, SourceReference } from '../../../app/compose/model.ts';
import { unescapeText } from '../../../app/definition/model-text.ts';
import type { VariableSet } from '../../../app/settings/variables.ts';
import { secretOwnership, secretTargetOf } from '../secret-files.ts';
import { SECRET_VALUE_KEY } from './variable-findings.ts';

/** A file in memory that contains values of variables. */
export const valueFileSchema = z.object({
  path: z.string(),
  content: z.string(),
  uid: z.int(),
  gid: z.int(),
  mode: z.int(),
});
export type ValueFile = z.output<typeof valueFileSchema>;

/** The directory of a project's value files, below the directory of all secrets. */
export const valueDirectoryOf = (releaseDir: string, project: string): string =>
  `${releaseDir}/${project}/values`;

/** A release's variables. `version` is undefined if it has none. */
export interface VariableHolder {
  app: string;
  owner: string | undefined;
  version: string | undefined;
}

export type WriteValueFiles = (files: readonly ValueFile[]) => Promise<void>;

/** A node's access to the stored variables. Errors: `not-found`, `unavailable`, `invalid`. */
export interface VariableStore {
  read(holder: VariableHolder, signal: AbortSignal | undefined): Promise<VariableSet | undefined>;
  /** Returns the value of a secret that `covey secret` has stored. */
  readSecret(holder: VariableHolder, name: string, signal: AbortSignal | undefined): Promise<Buffer>;
  /**
   * Runs `work`, which starts containers. The variables are cached for a start without Consul, and
   * the files that `write` creates stay until the app leaves the node.
   */
  whileStarting<T>(
    holder: VariableHolder,
    work: (set: VariableSet | undefined, write: WriteValueFiles) => Promise<T>,
    signal: AbortSignal | undefined,
  ): Promise<T>;
}

export interface ValueFileContext {
  root: string;
  /** The result of `valueDirectoryOf`. */
  directory: string;
  /** Names the files, so that a name changes with the content and does not reveal it. */
  key: Buffer;
  /** The text of each env file with stored variables, by its path relative to the root. */
  envTexts: ReadonlyMap<string, string>;
  /** The env files that a mounted directory shows. The others must be mounted themselves. */
  listed: readonly string[];
  /** A tenant must not fill the node's memory through a mount. */
  isReadOnly: boolean;
}

const READABLE = { uid: 0, gid: 0, mode: 0o644 };

/** Returns the owner and the mode with which Compose copies a secret or a config into a container. */
const copiedOwnership = (reference: SourceReference) =>
  secretOwnership({ ...reference, mode: reference.mode ?? 0o444 });

/**
 * Mounts files from memory in place of stored env files and of secrets that have `environment`.
 * Docker does not start a container while such a file is missing.
 * @returns `mountPoints` are the env files that must exist inside mounted directories
 */
export function withValueFiles(
  declared: ProjectModel,
  { root, directory, key, envTexts, listed, isReadOnly }: ValueFileContext,
): { model: ProjectModel; files: ValueFile[]; mountPoints: string[] } {
  const files = new Map<string, ValueFile>();
  const mountPoints = new Set<string>();
  /** @param user distinguishes a file that must not be shared with one of the same content */
  const pathFor = (content: string, { uid, gid, mode } = READABLE, user = ''): string => {
    const name = createHmac('sha256', key).update(`${user}${uid} ${gid} ${mode} ${content}`).digest('hex');
    const path = `${directory}/${name.slice(0, 32)}`;
    files.set(path, { path, content, uid, gid, mode });
    return path;
  };
  const bind = (source: string, target: string, readOnly: boolean) => ({
    type: 'bind',
    source,
    target,
    read_only: readOnly,
    bind: { create_host_path: false },
  });
  const inRoot = (path: string) => posix.relative(root, unescapeText(path));
  const { secrets, configs } = declared;

  const services = Object.entries(declared.services).map(([name, service]) => {
    const mounts = service.volumes ?? [];
    const nestedReadOnly: string[] = [];
    const volumes = mounts.flatMap((mount) => {
      const { type, source, target } = mount;
      if (type !== 'bind' || !source || !target) return [mount];
      const readOnly = isReadOnly || mount.read_only === true;
      const text = envTexts.get(inRoot(source));
      if (text !== undefined) return [bind(pathFor(text), target, readOnly)];
      const inside = listed.flatMap((file) => {
        const relative = posix.relative(unescapeText(source), posix.join(root, file));
        const to = posix.join(target, relative);
        // The service sees another mount at this path.
        const isCovered = mounts.some(
          (other) =>
            `${to}/`.startsWith(posix.join(other.target ?? '', '/')) &&
            `${other.target}`.length > target.length,
        );
        if (inRoot(source).startsWith('..') || relative.startsWith('../') || isCovered) return [];
        mountPoints.add(file);
        if (readOnly) nestedReadOnly.push(to);
        return [bind(pathFor(envTexts.get(file) ?? ''), to, readOnly)];
      });
      return [mount, ...inside];
    });
    const references = service.secrets ?? [];
    const remaining = references.filter((reference) => {
      const value = secrets?.[reference.source]?.[SECRET_VALUE_KEY];
      if (typeof value !== 'string') return true;
      volumes.push(
        bind(pathFor(unescapeText(value), copiedOwnership(reference)), secretTargetOf(reference), true),
      );
      return false;
    });
    // Compose copies an inline config into the container. Some Docker versions, such as 29.5.1 to
    // 29.8.1, cannot copy into a container that has a file mounted inside a read-only mount.
    const copied = (service.configs ?? []).filter((reference) => {
      const content = configs?.[reference.source]?.content;
      if (nestedReadOnly.length === 0 || typeof content !== 'string') return true;
      const target = posix.resolve('/', reference.target || reference.source);
      const path = pathFor(unescapeText(content), copiedOwnership(reference), `${name}:${target} `);
      volumes.push(bind(path, target, isReadOnly));
      return false;
    });
    const { secrets: _, ...rest } = service;
    return [
      name,
      {
        ...rest,
        ...(volumes.length > 0 && { volumes }),
        ...(remaining.length > 0 && { secrets: remaining }),
        ...(nestedReadOnly.length > 0 && service.configs !== undefined && { configs: copied }),
      },
    ];
  });

  const withEnvFiles = (sources: ProjectModel['secrets']) =>
    Object.fromEntries(
      Object.entries(sources ?? {}).map(([name, source]) => {
        const text = source?.file ? envTexts.get(inRoot(source.file)) : undefined;
        return [name, text === undefined ? source : { ...source, file: pathFor(text) }];
      }),
    );
  const changed: ProjectModel = { ...declared, services: Object.fromEntries(services) };
  for (const section of ['secrets', 'configs'] as const)
    if (declared[section]) changed[section] = withEnvFiles(declared[section]);
  return { model: changed, files: [...files.values()], mountPoints: [...mountPoints] };
}

/** The service key that makes a comparison of two models notice a changed value file. */
const DIGEST_KEY = 'x-covey-files';

/** Marks each service that would get value files with the names of these files. */
export function withValueFileNames(model: ProjectModel, context: ValueFileContext): ProjectModel {
  const changed = withValueFiles(model, context).model;
  const prefix = `${context.directory}/`;
  const services = Object.entries(model.services).map(([name, service]) => {
    const used = (['secrets', 'configs'] as const).flatMap((section) =>
      (service[section] ?? []).map(({ source }) => changed[section]?.[source]?.file),
    );
    const paths = [...used, ...(changed.services[name]?.volumes ?? []).map(({ source }) => source)];
    const names = paths.flatMap((path) => (path?.startsWith(prefix) ? [path.slice(prefix.length)] : []));
    return [name, names.length === 0 ? service : { ...service, [DIGEST_KEY]: names }];
  });
  return { ...model, services: Object.fromEntries(services) };
}

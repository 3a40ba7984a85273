import { realpath } from 'node:fs/promises';
import { posix } from 'node:path';
import { dockerfileSources } from '../../../lib/dockerfile-sources.ts';
import { hasCode } from '../../../lib/files.ts';
import {
  type IgnoreRule,
  isIgnoredBy,
  overlapsPattern,
  type PathPattern,
  parseDockerignore,
  parsePathPattern,
} from '../../../lib/ignore-rules.ts';
import { type BytePath, childPath, isWithin, lastSegment, pathSegments, toBytePath } from './byte-path.ts';
import type { LocalGitState } from './git-state.ts';
import type { WritableMount } from './owners.ts';
import { readSourceText, sourceReadError } from './read-source.ts';

/** The paths of a compose project, relative to the root of the upload. */
export interface UploadPaths {
  /** Never uploaded: env files, and data directories whose volumes exist. */
  omit: readonly string[];
  /** Directories that seed a volume. They are uploaded completely, with their owners. */
  data: readonly string[];
  /** Everything that the model refers to: files, build contexts, Dockerfiles and mount sources. */
  required: readonly string[];
  /** The required files that define the project. The upload fails if `.coveyignore` leaves one out. */
  defining?: readonly string[];
  /**
   * The sources of bind mounts. A required directory is treated as mounted anyway, unless it has a
   * Dockerfile.
   */
  mounted?: readonly string[];
  writable?: readonly WritableMount[];
  /** The omitted env files. A build gets the `stored` ones, but not those of `--env-file`. */
  envFiles?: {
    stored: readonly string[];
    imported: readonly string[];
    /** True if a build gets a stored file only if its Dockerfile names that file. */
    isNamedOnly?: boolean;
  };
  /** If absent, the directory's file system decides. See `ownersApplyIn`. */
  ownersApply?: boolean;
  /** Default: git is asked. */
  gitState?: LocalGitState;
}

/** A build context with one of its Dockerfiles. */
interface Build {
  context: BytePath;
  sources: readonly PathPattern[];
  dockerignore: readonly IgnoreRule[];
}

/** `UploadPaths` with the targets of symbolic links, and with the inputs of the builds. */
export interface ProjectNeeds {
  omit: readonly BytePath[];
  data: readonly BytePath[];
  /** The required paths and the data directories. */
  named: readonly BytePath[];
  defining: readonly BytePath[];
  mounted: readonly BytePath[];
  writable: readonly WritableMount[];
  builds: readonly Build[];
}

const DOCKERFILE_NAME = /dockerfile|containerfile/i;

export async function resolveProjectNeeds(root: string, paths: UploadPaths): Promise<ProjectNeeds> {
  const resolve = async (list: readonly string[] = []) => [
    ...new Set((await Promise.all(list.map((path) => withLinkTarget(root, path)))).flat()),
  ];
  const [required, data, mounted] = [
    await resolve(paths.required),
    await resolve(paths.data),
    await resolve(paths.mounted),
  ];
  const builds = await findBuilds(root, required);
  const isContext = (path: BytePath) => builds.some(({ context }) => context === path);
  const writable = await Promise.all(
    (paths.writable ?? []).map(async (mount) =>
      (await resolve([mount.path])).map((path) => ({ ...mount, path })),
    ),
  );
  return {
    writable: writable.flat(),
    omit: await resolve(paths.omit),
    data,
    defining: await resolve(paths.defining),
    named: [...required, ...mounted, ...data],
    mounted: [...mounted, ...required.filter((path) => !isContext(path))],
    builds,
  };
}

/** Returns the path and its real path, each only if it is inside the root. */
async function withLinkTarget(root: string, path: string): Promise<BytePath[]> {
  const absolute = posix.resolve(root, path);
  const real = await realpath(absolute).catch((thrown) => {
    // The scan reports an unreadable path if it is part of the upload.
    if (hasCode(thrown, 'ENOENT', 'ENOTDIR', 'ELOOP', 'EACCES')) return absolute;
    throw sourceReadError(toBytePath(path), thrown);
  });
  return [absolute, real]
    .map((each) => toBytePath(posix.relative(root, each)))
    .filter((each) => pathSegments(each)[0] !== '..');
}

/** Pairs each required directory with its `Dockerfile`, and with the required Dockerfiles in it. */
async function findBuilds(root: string, required: readonly BytePath[]): Promise<Build[]> {
  const namedDockerfiles = required.filter((path) => DOCKERFILE_NAME.test(lastSegment(path)));
  const builds: Build[] = [];
  for (const context of required) {
    const inContext = namedDockerfiles.filter((path) => path !== context && isWithin(path, context));
    for (const path of new Set([childPath(context, 'Dockerfile'), ...inContext])) {
      const dockerfile = await readSourceText(root, path);
      if (dockerfile === undefined) continue;
      const dockerignore =
        (await readSourceText(root, `${path}.dockerignore`)) ??
        (await readSourceText(root, childPath(context, '.dockerignore')));
      builds.push({
        context,
        sources: dockerfileSources(dockerfile).map(parsePathPattern),
        dockerignore: parseDockerignore(dockerignore ?? ''),
      });
    }
  }
  return builds;
}

/** Returns the sources of the Dockerfiles that may copy the path, unless `.dockerignore` has it. */
export function buildSourcesOf(
  { builds }: ProjectNeeds,
  path: BytePath,
  isDirectory: boolean,
): PathPattern[] {
  return builds.flatMap(({ context, sources, dockerignore }) => {
    if (!isWithin(path, context)) return [];
    const segments = pathSegments(path).slice(pathSegments(context).length);
    const mayHaveException =
      isDirectory &&
      dockerignore.some(({ isException, pattern }) => isException && overlapsPattern(pattern, segments));
    if (isIgnoredBy(dockerignore, segments.join('/'), isDirectory) && !mayHaveException) return [];
    return sources.filter((source) => overlapsPattern(source, segments));
  });
}

import { chmod, mkdir, rm, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import type { ProjectModel } from '../../../app/compose/model.ts';
import { escapeText, mapModelStrings, unescapeText } from '../../../app/definition/model-text.ts';
import { type AppSettings, RELEASE_SETTINGS_FILE } from '../../../app/settings/settings.ts';
import { runCommand } from '../../../lib/command.ts';
import { MINUTE_MS } from '../../../lib/durations.ts';
import { temporaryPathBeside } from '../../../lib/release-dirs.ts';
import { PINNED_FILE } from '../pinned.ts';
import { VALUES_LINK } from '../release-files.ts';
import type { EnvFileTexts } from './build-env-files.ts';

/**
 * A release contains files that the source does not have. The `.git` of an upload has a copy of every
 * file, including data and files that others may not read, so no container or image may get it.
 */

interface ReleaseRoot {
  root: string;
  settings: AppSettings;
}

const isUpload = ({ source }: AppSettings): boolean => source?.kind === 'upload';

const isRootPath = (modelPath: unknown, root: string): boolean =>
  typeof modelPath === 'string' &&
  posix.isAbsolute(modelPath) &&
  posix.relative(root, unescapeText(modelPath)) === '';

/** Covers the `.git` of an upload with an empty directory in each mount of the release's root. */
export function withGitDirectoryCovered(model: ProjectModel, { root, settings }: ReleaseRoot): ProjectModel {
  if (!isUpload(settings)) return model;
  const services = Object.entries(model.services).map(([name, service]) => {
    const mounts = service.volumes ?? [];
    const targets = [...mounts.map(({ target }) => target), ...[service.tmpfs ?? []].flat()];
    const used = targets.map((target) => posix.resolve('/', `${target}`.replace(/:.*/, '')));
    const covers = mounts.flatMap(({ type, source, target, read_only: readOnly }) => {
      const gitDirectory = posix.resolve('/', target ?? '', '.git');
      if (type !== 'bind' || !isRootPath(source, root) || used.includes(gitDirectory)) return [];
      // A writable mount stays writable throughout, because entrypoints run `chown -R` on it.
      return { type: 'tmpfs', target: gitDirectory, read_only: readOnly === true };
    });
    return [name, covers.length === 0 ? service : { ...service, volumes: [...mounts, ...covers] }];
  });
  return { ...model, services: Object.fromEntries(services) };
}

const COPY_TIMEOUT_MS = 10 * MINUTE_MS;

/**
 * Runs `work` with a model whose builds get none of covey's files, and get the stored env files. A
 * temporary tree of hard links replaces each context that is the release's root or has such a file.
 */
export async function withSourceOnlyContexts<T>(
  model: ProjectModel,
  {
    root,
    settings,
    envFiles,
    signal,
  }: ReleaseRoot & { envFiles: EnvFileTexts; signal: AbortSignal | undefined },
  work: (model: ProjectModel) => Promise<T>,
): Promise<T> {
  const temporary = temporaryPathBeside(root, 'building');
  const copy = posix.join(temporary, 'source');
  let isNeeded = false;
  const replace = (path: string): string => {
    if (!posix.isAbsolute(path)) return path;
    const context = posix.relative(root, unescapeText(path));
    if (context !== '' && ![...envFiles.keys()].some((file) => file.startsWith(`${context}/`))) return path;
    isNeeded = true;
    return escapeText(posix.join(copy, context));
  };
  const services = Object.entries(model.services).map(([name, service]) => {
    if (!service.build) return [name, service];
    const { context, additional_contexts: others } = service.build;
    const build = {
      ...service.build,
      ...(typeof context === 'string' && { context: replace(context) }),
      ...(others && { additional_contexts: mapModelStrings(others, replace) }),
    };
    return [name, { ...service, build }];
  });
  if (!isNeeded) return work(model);
  try {
    await mkdir(temporary, { mode: 0o700 });
    await runCommand('cp', ['--archive', '--link', '--', `${root}/.`, copy], {
      signal,
      timeoutMs: COPY_TIMEOUT_MS,
    });
    for (const name of [isUpload(settings) ? '.git' : RELEASE_SETTINGS_FILE, PINNED_FILE, VALUES_LINK])
      await rm(posix.join(copy, name), { recursive: true, force: true });
    for (const [file, text] of envFiles) await replaceLinkedFile(posix.join(copy, file), text);
    return await work({ ...model, services: Object.fromEntries(services) });
  } finally {
    await rm(temporary, { recursive: true, force: true });
  }
}

/** Writes a new file, because an existing one is a hard link into the release. */
async function replaceLinkedFile(path: string, text: string): Promise<void> {
  await mkdir(posix.dirname(path), { recursive: true });
  await rm(path, { force: true });
  await writeFile(path, text, { flag: 'wx' });
  await chmod(path, 0o644); // Override the umask.
}

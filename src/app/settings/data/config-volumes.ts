// A Compose config with `content` can be stored as a data file, so that the app's edits to it last.
import { posix } from 'node:path';
import { createWarning } from '../../../lib/warnings.ts';
import type { ProjectModel } from '../../compose/model.ts';
import { escapeText, unescapeText } from '../../definition/model-text.ts';
import { type DataDraft, mountNamesOf, runsOnSeveralNodes, type ServiceMount } from './draft.ts';
import { storeFileInVolume } from './file-volumes.ts';
import { configPathOf } from './mount-paths.ts';

/** No source has this directory, so the file starts empty. It gets its content before each start. */
const SEED_DIRECTORY = '.git/covey-configs';

/** The directory in which containers have the release's own content of each stored config, by its key. */
export const UNEDITED_CONFIGS_TARGET = '/.covey/configs';

export const isConfigSeed = (seed: string): boolean => posix.dirname(seed) === SEED_DIRECTORY;

/** Returns the contents of the configs that have one, by their keys. */
export function configContentsOf({ configs }: ProjectModel): Map<string, string> {
  const all = Object.entries(configs ?? {});
  return new Map(
    all.flatMap(([key, each]) => (typeof each?.content === 'string' ? [[key, each.content]] : [])),
  );
}

/** Mounts a data file in place of each of these configs that is set to be data. */
export function protectConfigs(draft: DataDraft, keys: readonly string[]): void {
  for (const key of keys) {
    const path = configPathOf(key);
    if (!draft.choices.pathsWithUse('data').includes(path)) continue;
    const mounts = mountsOfConfig(draft, key);
    if (mounts.length === 0) continue;
    draft.choices.take(path);
    const obstacle = obstacleOf(draft, mounts);
    if (obstacle) warnAboutUnstoredConfig(draft, { path, mounts }, obstacle);
    else storeConfig(draft, key, mounts);
  }
}

function mountsOfConfig({ services }: DataDraft, key: string): ServiceMount[] {
  return Object.entries(services).flatMap(([name, service]) =>
    (service.configs ?? [])
      .filter(({ source }) => source === key)
      .map(({ target }) => posix.resolve('/', unescapeText(target || key)))
      .map((target) => ({ name, service, target, mount: { type: 'bind', target: escapeText(target) } })),
  );
}

function obstacleOf({ context }: DataDraft, mounts: readonly ServiceMount[]): string | undefined {
  // The volume of a data file needs links out of the release.
  if (context.owner) return "A tenant's app cannot store a single file in a volume.";
  if (mounts.some(({ service }) => runsOnSeveralNodes(service))) return 'Its service runs on several nodes.';
  if (!context.settings.stores_configs)
    return 'covey stores it with the first `covey up` after all nodes are upgraded.';
  return undefined;
}

function warnAboutUnstoredConfig(
  draft: DataDraft,
  { path, mounts }: { path: string; mounts: readonly ServiceMount[] },
  obstacle: string,
): void {
  draft.warnings.push(
    createWarning('config-not-stored', {
      subject: path,
      message: `If the app edits ${mountNamesOf(mounts).join(', ')}, the edit is lost when its container is replaced. ${obstacle}`,
    }),
  );
}

function storeConfig(draft: DataDraft, key: string, mounts: ServiceMount[]): void {
  const path = configPathOf(key);
  // The reference stays, so that a change of the content still replaces the containers.
  for (const service of new Set(mounts.map((each) => each.service))) {
    const references = service.configs ?? [];
    const moved = {
      ...references.find(({ source }) => source === key),
      source: key,
      target: posix.join(UNEDITED_CONFIGS_TARGET, key),
    };
    service.configs = [...references.filter(({ source }) => source !== key), moved];
  }
  const file = {
    path,
    mounts,
    kind: 'file',
    format: 'other',
    isActive: true,
    inSource: posix.join(SEED_DIRECTORY, path),
  } as const;
  draft.paths.push(storeFileInVolume(draft, file, []));
}

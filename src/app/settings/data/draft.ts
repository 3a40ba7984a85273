import type { Problem } from '../../../lib/problem.ts';
import type { ProjectModel, ProjectMount, ProjectService, ProjectVolume } from '../../compose/model.ts';
import { CACHE_LABEL } from '../../definition/compose.ts';
import { unescapeText } from '../../definition/model-text.ts';
import { DEFAULT_SET_INTERVAL } from '../../definition/schedules.ts';
import type { SettingsContext } from '../context.ts';
import { declaredSettings } from '../extension.ts';
import type { SettingsQuestion, SummaryPath } from '../summary.ts';
import { createPathChoices, type PathChoices } from './choices.ts';
import { configPathOf, generatedVolumeKey, normalizeMountPath, serviceMountName } from './mount-paths.ts';

/** One entry of a service's `volumes`. */
export interface ServiceMount {
  name: string;
  service: ProjectService;
  mount: ProjectMount;
  /** The path in the container, normalized and without escapes. */
  target: string;
}

/** A copy of the model that the data stage changes in place, and its findings so far. */
export interface DataDraft {
  context: SettingsContext;
  services: ProjectModel['services'];
  volumes: Record<string, ProjectVolume | null>;
  choices: PathChoices;
  /** The profiles that the settings enable. */
  profiles: readonly string[];
  paths: SummaryPath[];
  needs: Set<string>;
  questions: SettingsQuestion[];
  problems: string[];
  warnings: Problem[];
}

export function createDataDraft(model: ProjectModel, context: SettingsContext): DataDraft {
  const { services, volumes } = structuredClone(model);
  const declared = declaredSettings(model['x-covey']);
  const keys = [...Object.keys(volumes ?? {}), ...Object.keys(model.configs ?? {}).map(configPathOf)];
  return {
    context,
    services,
    volumes: volumes ?? {},
    choices: createPathChoices(context.settings.paths, declared.paths, keys),
    profiles: [...context.settings.profiles, ...(declared.profiles ?? [])],
    paths: [],
    needs: new Set(),
    questions: [],
    problems: [],
    warnings: [],
  };
}

export const mountTargetOf = ({ target }: ProjectMount): string =>
  normalizeMountPath(unescapeText(target ?? '/'));

/** Returns the mounts of one type, of all services. */
export function mountsOfType({ services }: DataDraft, type: string): ServiceMount[] {
  return Object.entries(services).flatMap(([name, service]) =>
    (service.volumes ?? [])
      .filter((mount) => mount.type === type)
      .map((mount) => ({ name, service, mount, target: mountTargetOf(mount) })),
  );
}

export const mountNamesOf = (mounts: readonly ServiceMount[]): string[] =>
  mounts.map(({ name, target }) => serviceMountName(name, target));

export const isWrittenBy = (mounts: readonly ServiceMount[]): boolean =>
  mounts.some(({ mount }) => !mount.read_only);

export const runsOnSeveralNodes = ({ labels }: ProjectService): boolean =>
  labels?.['covey.nodes'] !== undefined;

const REPLICATED_LABELS = { 'covey.replicate': DEFAULT_SET_INTERVAL };

const CACHE_LABELS = { [CACHE_LABEL]: 'true', 'covey.snapshot': 'off' };

/** Returns a volume's definition with the driver and the labels for its use. */
export function volumeForUse(volume: ProjectVolume, use: 'data' | 'cache', driver: string): ProjectVolume {
  const labels: Record<string, string> = { ...volume.labels };
  if (use === 'cache') {
    const { driver_opts: _, ...rest } = volume;
    return { ...rest, driver: 'local', labels: { ...labels, ...CACHE_LABELS } };
  }
  delete labels[CACHE_LABEL];
  return { ...volume, driver, labels: { ...REPLICATED_LABELS, ...labels } };
}

/** Declares the volume that stores a path, and returns its key and its full name. */
export function addGeneratedVolume(
  draft: DataDraft,
  path: string,
  use: 'data' | 'cache',
  key: string = generatedVolumeKey(path),
): { key: string; full: string } {
  const { project, driver } = draft.context;
  const full = `${project}_${key}`;
  if (key in draft.volumes)
    draft.problems.push(
      `covey stores ${path} in a volume named ${key}, which is in use. Rename that volume.`,
    );
  draft.volumes[key] = volumeForUse({ name: full }, use, driver);
  return { key, full };
}

/** Makes a mount use a named volume. Options that only a bind mount has are removed. */
export function mountVolume(mount: ProjectMount, key: string): void {
  delete mount.bind;
  delete mount.consistency;
  Object.assign(mount, { type: 'volume', source: key, volume: mount.volume ?? {} });
}

export const protectionOfUse = (use: 'data' | 'cache'): SummaryPath['protection'] =>
  use === 'data' ? 'replicated' : 'cache';

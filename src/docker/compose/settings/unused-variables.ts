import { posix } from 'node:path';
import type { ProjectModel } from '../../../app/compose/model.ts';
import { referencedNames } from '../../../app/definition/interpolation.ts';
import { escapeText } from '../../../app/definition/model-text.ts';
import { subpathOf } from '../../../app/settings/data/mount-paths.ts';
import { mountedPathsOf } from '../../../app/settings/model-differences.ts';
import type { AppSettings } from '../../../app/settings/settings.ts';
import {
  type AppVariable,
  PREVIEW_VARIABLE_PREFIX,
  variablesOfFile,
} from '../../../app/settings/variables.ts';
import { envFilesForBuilds } from './build-env-files.ts';
import { envFilesReadByBuilds } from './build-inputs.ts';
import { appearsInDirectory, type ComposedEnvFile } from './env-texts.ts';
import type { ProjectScan } from './scan.ts';
import { takesEffect } from './variable-findings.ts';

interface LoadedProject {
  /** The model before and after `fillSources`. */
  declared: ProjectModel;
  model: ProjectModel;
  scan: ProjectScan;
  envFiles: ReadonlyMap<string, ComposedEnvFile>;
}

interface SourceWithVariables {
  root: string;
  settings: AppSettings;
  variables: readonly AppVariable[];
}

/** covey itself reads these variables, to select the project's files and services. */
const PROJECT_VARIABLES = ['COMPOSE_FILE', 'COMPOSE_PATH_SEPARATOR', 'COMPOSE_PROFILES'];

/** Returns the variables that are set by name, and whose values reach no service and no build. */
export async function findUnusedVariables(
  project: LoadedProject,
  source: SourceWithVariables,
): Promise<string[]> {
  const { model, envFiles } = project;
  const { root, variables } = source;
  const referenced = new Set([...PROJECT_VARIABLES, ...referencedVariablesOf(project)]);
  const candidates = [...variablesOfFile(variables, '')]
    .filter(([name]) => !referenced.has(name) && !name.startsWith(PREVIEW_VARIABLE_PREFIX))
    .filter(([name, value]) => !isPassedToService(model, name, value))
    .map(([name]) => name);
  if (candidates.length === 0) return [];
  const forBuilds = await envFilesForBuilds(model, source, variables);
  const readable = [
    ...mountedEnvFilesOf(project, source),
    ...(await envFilesReadByBuilds(model, { root, envFiles: forBuilds })),
  ];
  return candidates.filter((name) => !readable.some((file) => envFiles.get(file)?.values.has(name))).sort();
}

function referencedVariablesOf({ declared, scan, envFiles }: LoadedProject): string[] {
  // `covey run` can start a service of an inactive profile.
  const inComposeFiles = scan.references.filter(
    (each) => each.keys[0] === 'services' || takesEffect(declared, each),
  );
  const fileSources = [declared.secrets, declared.configs].flatMap((all) => Object.values(all ?? {}));
  return [
    ...inComposeFiles.map(({ name }) => name),
    ...[...envFiles.values()].flatMap(({ committed }) => referencedNames(committed)),
    ...fileSources.flatMap((each) => each?.environment ?? []),
  ];
}

/** The values are compared, because a fixed value in the compose file overrides that of an env file. */
const isPassedToService = ({ services }: ProjectModel, name: string, value: string): boolean =>
  Object.values(services).some(({ environment, build }) =>
    [environment?.[name], build?.args?.[name]].includes(escapeText(value)),
  );

function mountedEnvFilesOf(
  { model, envFiles }: LoadedProject,
  { root, settings, variables }: SourceWithVariables,
): string[] {
  const mounted = Object.values(model.services).flatMap((service) => mountedPathsOf(model, service));
  const inSource = mounted.filter((path) => path === root || subpathOf(root, path) !== undefined);
  return [...envFiles].flatMap(([file, { committed }]) => {
    const path = posix.join(root, file);
    const isInDirectory =
      appearsInDirectory({ file, committed }, { variables, projectPath: settings.path }) &&
      inSource.some((directory) => subpathOf(directory, path) !== undefined);
    return isInDirectory || inSource.includes(path) ? [file] : [];
  });
}

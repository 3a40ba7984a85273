import { writeFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { changeSettings } from '../../../app/settings/change.ts';
import { parseYamlNodes, type YamlNode, yamlPairsOf } from '../../../app/tenant/yaml-nodes.ts';
import { readComposeText } from '../../../docker/compose/settings/compose-text.ts';
import { selectComposeFiles } from '../../../docker/compose/settings/project-files.ts';
import { CoveyError, unlessInvalid } from '../../../lib/errors.ts';
import type { SettingsFlags } from '../../up/flags.ts';
import { readLocalVariables, variableChangesOfFlags } from '../../up/local-variables.ts';
import { pathInRoot, selectProject } from '../../up/project-directory.ts';
import type { ImportContext } from '../context.ts';
import { currentContainersOf } from '../discover/project.ts';
import { inferProfiles } from './differences.ts';
import { recoverShellVariables } from './shell-variables.ts';

/** The flags with which `covey up` would run the project as it runs on the old host. */
interface RunningSettings {
  flags: Required<Pick<SettingsFlags, 'path' | 'file' | 'profile' | 'env' | 'envFile'>>;
  /** The names of the variables whose values come from the containers. */
  recovered: string[];
}

/** The user's own flags take precedence. Errors: `invalid` */
export async function readRunningSettings(
  context: ImportContext,
  { scratch, root }: { scratch: string; root: string },
): Promise<RunningSettings> {
  const { project, flags, session } = context;
  const path = flags.path ?? project.path;
  const file = flags.file ?? composeFilesOf(context, path);
  const envFile = [...(await localEnvFiles(context, { scratch, root })), ...(flags.envFile ?? [])];
  const settings = changeSettings(undefined, { project: selectProject({ path, file }, undefined) });
  const { known } = await readLocalVariables(root, settings, { envFile }, session.signal);
  const interpolated = known.filter((each) => ['', posix.join(settings.path, '.env')].includes(each.file));
  const values = new Map(interpolated.map(({ name, value }) => [name, value]));
  const { composeFiles } = await selectComposeFiles({ root, settings, isTenant: false }, values);
  const texts = await Promise.all(composeFiles.map((each) => readComposeText(root, each, false)));
  // The analysis reports a file that is missing or invalid.
  const documents = texts.flatMap((text) => unlessInvalid(() => parseYamlNodes(text ?? '')) ?? []);
  const containers = currentContainersOf(project);
  const own = await variableChangesOfFlags(flags, session.signal);
  const isOwn = (name: string) => own.set?.some((each) => each.name === name);
  const recovered = [...recoverShellVariables(documents, containers, values)].filter(
    ([name]) => !isOwn(name),
  );
  const running = containers.flatMap(({ service, isRunning }) => (isRunning ? service : []));
  return {
    flags: {
      path,
      file,
      envFile,
      profile: flags.profile ?? inferProfiles(profilesByServiceOf(documents), running),
      env: [...recovered.map(([name, value]) => `${name}=${value}`), ...(flags.env ?? [])],
    },
    recovered: recovered.map(([name]) => name),
  };
}

function composeFilesOf({ host, project }: ImportContext, path: string): string[] {
  return project.files.map((file) => {
    if (pathInRoot(project.root, file)) return posix.relative(posix.join(project.root, path), file);
    throw new CoveyError('invalid', `The compose file ${file} on ${host.name} is outside ${project.root}.`, {
      hint: 'Import a parent directory that contains all compose files, or choose the files with `--file`.',
    });
  });
}

/** Returns the local paths of the files that were passed to `docker compose --env-file`. */
function localEnvFiles(
  { host, project, session }: ImportContext,
  { scratch, root }: { scratch: string; root: string },
): Promise<string[]> {
  const localPathOf = async (file: string, index: number) => {
    const inSource = pathInRoot(project.root, file);
    if (inSource !== undefined) return join(root, inSource);
    const copy = join(scratch, `variables-${index}.env`);
    await writeFile(copy, await host.run(['cat', file], { signal: session.signal }), { mode: 0o600 });
    return copy;
  };
  return Promise.all(project.envFiles.map(localPathOf));
}

function profilesByServiceOf(documents: readonly YamlNode[]): Map<string, string[]> {
  const services = documents.flatMap((each) => yamlPairsOf(yamlPairsOf(each, 'services')[0]?.value));
  return new Map(
    services.flatMap(({ key, value }) => {
      const list = yamlPairsOf(value, 'profiles')[0]?.value;
      if (list?.kind !== 'list') return [];
      return [[key, list.items.flatMap((item) => (item.kind === 'text' ? item.text : []))] as const];
    }),
  );
}

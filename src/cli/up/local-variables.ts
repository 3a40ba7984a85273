import { realpath } from 'node:fs/promises';
import { resolve } from 'node:path';
import { HIDDEN } from '../../app/description/row.ts';
import type { Description } from '../../app/description/table.ts';
import { isServiceVariable, splitVariableName } from '../../app/settings/service-variables.ts';
import type { AppSettings } from '../../app/settings/settings.ts';
import type { AppVariable } from '../../app/settings/variables.ts';
import { loadFullEnvironment, loadToolEnvironment } from '../../config/cli-environment.ts';
import { listEnvFiles, readEnvFile, readProjectVariables } from '../../docker/compose/env-files.ts';
import type { VariableChanges } from '../../generated/covey/v1/VariableChanges.ts';
import { CoveyError } from '../../lib/errors.ts';
import { explainMissingCompose } from '../apps/check-model.ts';
import { collectProblem } from '../apps/check-project.ts';
import type { VariableFlags } from './flags.ts';
import { pathInRoot } from './project-directory.ts';
import { parseAssignment, toRequestVariables } from './variable-arguments.ts';

/** Replaces a value that only the cluster has. It is valid as a text, a number and a port. */
export const STAND_IN_VALUE = '64999';

/** The variables with which a directory is analyzed and deployed. */
export interface LocalVariables {
  /** The variables of the flags and of the project's env files. */
  known: AppVariable[];
  /** The variables that the cluster has stored or will generate, with made-up values. */
  standIns: AppVariable[];
  /** True if the cluster has stored a value that is not known here. */
  isIncomplete: boolean;
  /** The env files, relative to the root. They must not be uploaded. */
  files: string[];
  changes: VariableChanges;
  /** The reasons why the env files could not be read. */
  problems: string[];
}

/** Returns the variables that `--set` gives a value. */
function variablesOfSettings({ variables, 'env-files': files }: Description) {
  return Object.entries({ ...files, '': variables ?? {} }).flatMap(([file, values]) =>
    Object.entries(values).flatMap(([name, value]) =>
      value === HIDDEN || value === null ? [] : { name, file, value: `${value}` },
    ),
  );
}

/** Errors: `invalid` or `not-found` for a flag, `unavailable` if compose is missing. */
export async function readLocalVariables(
  root: string,
  settings: AppSettings,
  flags: VariableFlags,
  signal: AbortSignal,
  set: Description = {},
): Promise<LocalVariables> {
  const named = await readFlagVariables(flags, signal);
  const generate = generatedNames(flags);
  const problems: string[] = [];
  const env = loadToolEnvironment();
  const read = () =>
    Promise.all([
      listEnvFiles(root, settings, signal, env),
      readProjectVariables(root, settings, signal, env),
    ]).catch(async (thrown) => Promise.reject(await explainMissingCompose(thrown, signal)));
  const [files = [], fromFiles = []] = (await collectProblem(problems, read)) ?? [];
  const known = [...fromFiles, ...named, ...variablesOfSettings(set)];
  const flagFiles = await Promise.all((flags.envFile ?? []).map((file) => realpath(file)));
  const variablesOf = (path: string) => toRequestVariables(fromFiles.filter(({ file }) => file === path));
  return {
    known,
    ...standInsFor(settings.variables?.names ?? [], { known, files, generate }),
    files: [...files, ...flagFiles.flatMap((file) => pathInRoot(root, file) ?? [])],
    changes: {
      files: files.map((path) => ({ path, variables: variablesOf(path) })),
      set: toRequestVariables(named),
      generate,
    },
    problems,
  };
}

/**
 * Returns stand-ins for the variables that the app will have and whose values are not known here.
 * @param local.files the env files that exist here. They replace the variables stored for them.
 */
export function standInsFor(
  stored: readonly { name: string; file: string }[],
  local: { known: readonly AppVariable[]; files: readonly string[]; generate: readonly string[] },
): Pick<LocalVariables, 'standIns' | 'isIncomplete'> {
  const { known, files, generate } = local;
  const localValue = (name: string) => known.find((each) => each.name === name && each.value !== '')?.value;
  // A project loads without its service variables, and a made-up one would replace a real value.
  const unknown = stored.filter(
    ({ name, file }) =>
      !isServiceVariable(name) &&
      !files.includes(file) &&
      !known.some((each) => each.name === name && each.file === file),
  );
  const generated = generate.filter(
    (name) =>
      !isServiceVariable(name) &&
      localValue(name) === undefined &&
      !unknown.some((each) => each.name === name),
  );
  return {
    standIns: [...unknown, ...generated.map((name) => ({ name, file: '' }))].map(({ name, file }) => ({
      name,
      file,
      value: localValue(name) ?? STAND_IN_VALUE,
    })),
    isIncomplete: unknown.length > 0,
  };
}

/** Returns the changes that `--env`, `--env-file` and `--generate` make. */
export async function variableChangesOfFlags(
  flags: VariableFlags,
  signal: AbortSignal,
): Promise<VariableChanges> {
  return { set: toRequestVariables(await readFlagVariables(flags, signal)), generate: generatedNames(flags) };
}

function generatedNames({ generate = [] }: VariableFlags): string[] {
  return generate.map(parseAssignment).map(({ name, value }) => {
    if (value === undefined) return name;
    throw new CoveyError('invalid', `\`--generate ${name}\` cannot have a value.`, {
      hint: `To choose the value, use \`--env ${name}=VALUE\`.`,
    });
  });
}

/** Returns the variables of `--env-file` and `--env`. A later one replaces an earlier one. */
async function readFlagVariables(
  { env = [], envFile = [] }: VariableFlags,
  signal: AbortSignal,
): Promise<AppVariable[]> {
  const assigned = env.map(parseAssignment).map(({ name, value: written }) => {
    const { name: shellName } = splitVariableName(name);
    const value = written ?? loadFullEnvironment()[shellName];
    if (value !== undefined) return { name, value, file: '' };
    throw new CoveyError(
      'invalid',
      `\`--env ${name}\` has no value, because the shell does not export ${shellName}.`,
      {
        hint: `Export the variable, or use \`--env ${name}=VALUE\` or \`--generate ${name}\`.`,
      },
    );
  });
  const imported = await Promise.all(envFile.map((file) => readVariablesOfFile(resolve(file), signal)));
  return [...new Map([...imported.flat(), ...assigned].map((each) => [each.name, each])).values()];
}

/** Parses an env file as compose does. Errors: `not-found`, `invalid`, `unavailable`. */
export const readVariablesOfFile = (path: string, signal: AbortSignal): Promise<AppVariable[]> =>
  readEnvFile(path, signal, loadToolEnvironment()).catch(async (thrown) =>
    Promise.reject(await explainMissingCompose(thrown, signal)),
  );

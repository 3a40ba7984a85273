import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { ProjectModel } from '../../app/compose/model.ts';
import type { CommandResult } from '../../lib/command.ts';
import { asCoveyError, CoveyError, ignoreCode } from '../../lib/errors.ts';
import { ifExists } from '../../lib/files.ts';
import type { Problem } from '../../lib/problem.ts';
import { assertYamlWithinLimits } from '../../lib/yaml-limits.ts';
import { type ModelSource, missingValueWarnings } from './missing-values.ts';
import { parseModel } from './model.ts';
import { DEFAULT_COMPOSE_FILES, findComposeFile } from './release-files.ts';

export interface LoadOptions {
  profiles?: readonly string[] | undefined;
  /** Receives a warning for each value that compose silently replaces with nothing. */
  onWarning?: ((warning: Problem) => void) | undefined;
}

/** The peer would be busy for seconds with a larger file. */
const MAX_CHECKED_BYTES = 4 * 1024 * 1024;

/** Runs `docker compose config --format json`. Errors: as `Compose`. */
export async function printComposeConfig(
  source: ModelSource,
  profiles: readonly string[] = [],
): Promise<CommandResult> {
  // The files of an app with settings were checked when they were scanned.
  for (const file of source.file === undefined ? DEFAULT_COMPOSE_FILES : []) {
    const stats = await ifExists(stat(join(source.dir, file)));
    if (stats?.isFile() && stats.size <= MAX_CHECKED_BYTES)
      assertYamlWithinLimits(file, await readFile(join(source.dir, file), 'utf8'));
  }
  return await source.config(['--format', 'json'], profiles).catch(async (thrown) => {
    throw await loadError(source, thrown);
  });
}

/** Returns the model with `$` escaped, ready to be passed to compose. Errors: as `Compose`. */
export async function loadComposeModel(
  source: ModelSource,
  { profiles = [], onWarning }: LoadOptions = {},
): Promise<ProjectModel> {
  const { stdout, stderr } = await printComposeConfig(source, profiles);
  const model = parseModel(stdout);
  if (onWarning)
    for (const warning of await missingValueWarnings(source, { model, log: stderr })) onWarning(warning);
  return model;
}

/** Adds the services and resources of `other` that `model` does not have. */
export function withMissingEntries(model: ProjectModel, other: ProjectModel | undefined): ProjectModel {
  const sections = (['services', 'networks', 'volumes', 'secrets', 'configs'] as const)
    .filter((section) => other?.[section])
    .map((section) => [section, { ...other?.[section], ...model[section] }]);
  return { ...model, ...Object.fromEntries(sections) };
}

/**
 * Returns the model with the services of all profiles. Plain compose never loads an inactive
 * profile, so one that is invalid, alone or together with another, must not fail the release. A
 * profile that is invalid alone is omitted.
 */
export async function loadAllProfiles(source: ModelSource): Promise<ProjectModel> {
  const loadIfValid = (profile: string) =>
    loadComposeModel(source, { profiles: [profile] }).catch(ignoreCode('invalid'));
  const all = await loadIfValid('*');
  if (all !== undefined) return all;
  let merged = await loadComposeModel(source);
  const { stdout } = await source.config(['--profiles'], []);
  for (const profile of stdout.split('\n').filter((name) => name !== ''))
    merged = withMissingEntries(merged, await loadIfValid(profile));
  return merged;
}

/** The log lines that compose prints before its error. */
const LOGGED_WARNING = /\n *time="[^"]*" level=warning msg=".*"(?=\n)/g;

async function loadError({ dir, file }: ModelSource, thrown: unknown): Promise<CoveyError> {
  const cause = explainMissingPlugin(thrown);
  if (cause.code !== 'failed') return cause;
  if (/MarshalJSON for type \*?types\.SSHKey/.test(cause.message))
    return new CoveyError('invalid', '`build.ssh` with a key file is not supported.', {
      cause,
      hint: 'Pass the key to the build as a secret with `file`, or fetch the code as a submodule.',
    });
  const reason = cause.message.replace(LOGGED_WARNING, '');
  const hint =
    'Commit the env file, or set its passwords with `covey secret set APP NAME`. Nodes have only committed files.';
  const name = file ?? (await findComposeFile(dir));
  return new CoveyError('invalid', `${name} is not a valid compose file: ${reason}`, {
    cause,
    ...(file === undefined && /env file .* not found/.test(reason) && { hint }),
  });
}

/** Without the plugin, Docker parses the arguments after `compose` itself and rejects them. */
export function explainMissingPlugin(thrown: unknown): CoveyError {
  const error = asCoveyError(thrown);
  const refusal = /is not a docker command|unknown (shorthand )?(flag|command)/;
  if (error.code !== 'failed' || !refusal.test(error.message)) return error;
  return new CoveyError('unavailable', 'The Docker Compose plugin is not installed on this node.', {
    cause: error,
    hint: 'Install the compose plugin, version 2.20 or later.',
  });
}

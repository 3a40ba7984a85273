import { join } from 'node:path';
import { NODE_COMPOSE } from '../../app/compose/keys.ts';
import type { ProjectModel } from '../../app/compose/model.ts';
import { isHonouredKey } from '../../app/definition/compose-keys.ts';
import type { ReleaseSettings } from '../../app/settings/settings.ts';
import type { AppVariable } from '../../app/settings/variables.ts';
import { loadToolEnvironment } from '../../config/cli-environment.ts';
import { createCompose } from '../../docker/compose/compose.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { withNodeView } from './ignored-files.ts';

interface LocalSettings {
  release: ReleaseSettings;
  variables: AppVariable[];
}

/** A compose project on the user's machine. */
export interface LocalProject {
  /** The root of the source. */
  dir: string;
  project: string;
  driver: string;
  /** If present, the model is loaded as for `covey up`. */
  local?: LocalSettings | undefined;
  /** Files that git ignores, and that nodes therefore do not have. */
  ignored: readonly string[];
  signal: AbortSignal;
}

/** As on a node, the caller's environment variables do not reach compose. */
const localCompose = (driver?: string) =>
  createCompose({ env: loadToolEnvironment(), ...(driver && { driver }) });

/** @throws CoveyError `unavailable` if the local compose is older than that of the nodes */
export async function assertCurrentCompose(symptom: string, signal: AbortSignal): Promise<void> {
  const version = (await localCompose().version({ signal })).replace(/^v/, '');
  if (version.localeCompare(NODE_COMPOSE, 'en', { numeric: true }) >= 0) return;
  throw new CoveyError(
    'unavailable',
    `The local Docker Compose ${version} is older than version ${NODE_COMPOSE} on the nodes, and ${symptom}.`,
    {
      hint: `Install Docker Compose ${NODE_COMPOSE} or later, or run \`covey app deploy REPO BRANCH --plan\`.`,
    },
  );
}

/** Loads the model from the files that a node would have. */
export async function loadLocalModel(
  { dir, project, driver, local, ignored, signal }: LocalProject,
  options: { allProfiles?: boolean; onWarning?: (warning: Problem) => void },
): Promise<ProjectModel> {
  const load = (from: string) =>
    localCompose(driver).config(from, project, { ...options, ...(local && { local }), signal });
  const loadWithout = (omitted: readonly string[]) =>
    withNodeView(dir, omitted, async (view, toRealPaths) => {
      try {
        return JSON.parse(toRealPaths(JSON.stringify(await load(view))));
      } catch (thrown) {
        const { code, message, hint } = asCoveyError(thrown);
        // The error of loading the model, with the user's paths.
        throw new CoveyError(code, toRealPaths(message), { cause: thrown, ...(hint && { hint }) });
      }
    });
  /** Puts the cause first if the project is valid with the ignored files. */
  const blameIgnoredFiles = async (thrown: unknown): Promise<never> => {
    const error = asCoveyError(thrown);
    if (error.code !== 'invalid') throw error;
    const isValidHere = await localCompose(driver)
      .config(dir, project, { signal })
      .then(
        () => true,
        () => false, // the first error is the one that a node would report
      );
    if (!isValidHere) throw error;
    const cause = `The project needs files that are not committed, so the nodes will not have them: ${ignored.join(', ')}.`;
    throw new CoveyError('invalid', `${cause}\nWithout them, ${error.message}`, {
      cause: error,
      hint: 'Commit those files, or deploy with `covey up`, which stores the values of env files encrypted.',
    });
  };
  try {
    if (local) return await load(dir);
    if (ignored.length > 0) return await loadWithout(ignored).catch(blameIgnoredFiles);
    return await load(dir).catch((thrown) => {
      // A node creates an empty .env if the commit has none.
      if (!asCoveyError(thrown).message.includes(`${join(dir, '.env')} not found`)) throw thrown;
      return loadWithout([]);
    });
  } catch (thrown) {
    const error = asCoveyError(thrown);
    const [, violation] = /validating \S+: (.*?)\.?$/m.exec(error.message) ?? [];
    const [, key] = /Additional property (\S+) is not allowed/.exec(error.message) ?? [];
    if (violation && (key === undefined || isHonouredKey(key)))
      await assertCurrentCompose(`rejects a setting that the nodes may accept: ${violation}`, signal);
    throw withAdvice(await explainMissingCompose(error, signal));
  }
}

/** Replaces the error for a missing Docker or compose, which is written for a node. */
export async function explainMissingCompose(thrown: unknown, signal: AbortSignal): Promise<CoveyError> {
  const error = asCoveyError(thrown);
  // Without the plugin, an older Docker prints only its usage, which looks like a rejected file.
  const isMissing = error.code === 'unavailable' || (error.code === 'invalid' && !(await hasCompose(signal)));
  if (!isMissing) return error;
  return new CoveyError('unavailable', 'Cannot read the compose file: `docker compose` is not available.', {
    cause: error,
    hint: 'Install the Docker CLI and its Compose plugin, version 2.20 or later. Docker Engine is not required.',
  });
}

async function hasCompose(signal: AbortSignal): Promise<boolean> {
  try {
    await localCompose().version({ signal });
    return true;
  } catch {
    signal.throwIfAborted();
    return false;
  }
}

/** Adds the next step to the errors of compose that have a solution in covey. */
function withAdvice(error: CoveyError): CoveyError {
  const { code, message } = error;
  const [, variable] = (error.hint ? null : /required variable (\w+) is missing a value/.exec(message)) ?? [];
  const hint = message.includes('undefined network cluster_default')
    ? 'Add `networks: { cluster_default: { external: true } }` at the top level of the compose file. With `covey up --domain HOST`, you can remove the network instead.'
    : variable &&
      `Set ${variable} in a committed .env. For a password, use \`covey up --env ${shellQuote(variable)}=VALUE\` or \`covey up --generate ${shellQuote(variable)}\`, which store it encrypted.`;
  // The same error, with a hint.
  return hint ? new CoveyError(code, message, { cause: error, hint }) : error;
}

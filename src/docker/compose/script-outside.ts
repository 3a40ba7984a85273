import path from 'node:path';
import { runCommand } from '../../lib/command.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { gitConfigEnv, TRUST_ANY_OWNER } from '../../lib/git-config.ts';
import { type ComposeSettings, dockerEnvironment } from './compose.ts';

/** The timeout is long because an update script may dump and load a database. */
export const SCRIPT_TIMEOUT_MS = 6 * 60 * MINUTE_MS;

export interface ScriptCall extends Pick<ComposeSettings, 'dockerConfig' | 'clusterDockerConfig'> {
  releaseDir: string;
  /** The name of a file directly in the release directory. */
  script: string;
  args: readonly string[];
  project: string;
  signal?: AbortSignal | undefined;
  onLine?: ((line: string) => void) | undefined;
  /** Default: `SCRIPT_TIMEOUT_MS`. */
  timeoutMs?: number;
}

/**
 * Runs `sh <script> <args>` in the release directory, with docker and compose set to the release's
 * project. An abort terminates the script and its children.
 * Errors: `invalid` (the name), `failed` with the script's last output, `timeout`, `cancelled`.
 */
export async function runReleaseScript({
  releaseDir,
  script,
  args,
  project,
  dockerConfig,
  clusterDockerConfig,
  ...rest
}: ScriptCall): Promise<void> {
  if (path.basename(script) !== script || script.startsWith('-') || script.startsWith('.') || script === '') {
    throw new CoveyError(
      'invalid',
      `${JSON.stringify(script)} is not a valid name for a script in the release directory.`,
    );
  }
  await runCommand('sh', [script, ...args], {
    timeoutMs: SCRIPT_TIMEOUT_MS,
    ...rest,
    cwd: releaseDir,
    env: {
      ...dockerEnvironment({ dockerConfig, clusterDockerConfig }),
      COMPOSE_PROJECT_NAME: project,
      ...gitConfigEnv(TRUST_ANY_OWNER),
    },
    label: script,
  });
}

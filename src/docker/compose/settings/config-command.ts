import { posix } from 'node:path';
import { baseEnvironment, type CommandOptions, type CommandResult } from '../../../lib/command.ts';
import { MINUTE_MS } from '../../../lib/durations.ts';
import { INTERNAL_VARIABLE_PREFIX } from '../../../lib/input-rules.ts';
import { runCompose } from '../program.ts';
import { formatEnvFileLine } from '../secret-variables.ts';

/** The environment of docker, and the signal of the caller. */
export interface DockerCall {
  env: Readonly<Record<string, string>>;
  /** See `ComposeSettings`. */
  program?: string | undefined;
  signal: AbortSignal | undefined;
}

export const homeDirectoryOf = ({ env }: DockerCall): string => env.HOME ?? baseEnvironment.HOME ?? '/root';

/**
 * Runs `docker compose FLAGS config --format json` with its own values for `${HOME}` and `${PWD}`.
 * Docker still finds its plugins.
 */
export function runComposeConfig(
  call: DockerCall,
  command: { flags: readonly string[]; configFlags?: readonly string[]; home: string; pwd: string },
  options: Pick<CommandOptions, 'input' | 'redact'> = {},
): Promise<CommandResult> {
  const { flags, configFlags = [], home, pwd } = command;
  const dockerConfig = posix.join(homeDirectoryOf(call), '.docker');
  return runCompose(
    call.program,
    ['--ansi', 'never', ...flags, 'config', '--format', 'json', ...configFlags],
    {
      ...options,
      env: { DOCKER_CONFIG: dockerConfig, ...call.env, HOME: home, PWD: pwd },
      signal: call.signal,
      timeoutMs: 2 * MINUTE_MS,
      label: 'docker compose config',
    },
  );
}

/**
 * Some versions of compose copy the variables of `--env-file` into their own environment. These
 * names would configure compose or a program that it runs, or the environment would override them.
 */
const RESERVED_NAME = new RegExp(
  '^(?:(?:COMPOSE|DOCKER|BUILDX|BUILDKIT|GIT|LD|DYLD|SSH|SSL|OTEL|XDG|GLIBC|MALLOC|GRPC)_.*|GO[A-Z]+|' +
    '(?:HTTPS?|ALL|NO|FTP)_PROXY|(?:https?|all|no|ftp)_proxy|' +
    'PATH|HOME|PWD|LANG|CONTAINER|TMPDIR|BASH_ENV|GCONV_PATH|HOSTALIASES|LOCALDOMAIN|RES_OPTIONS)$',
);

/** Returns the name under which compose receives a variable of an app. */
export const harmlessNameOf = (name: string): string =>
  RESERVED_NAME.test(name) ? `${INTERNAL_VARIABLE_PREFIX}${name}` : name;

/** Returns the text of a file for `--env-file`. */
export const formatInterpolationFile = (values: Iterable<readonly [string, string]>): string =>
  [...values].map(([name, value]) => formatEnvFileLine(harmlessNameOf(name), value)).join('');

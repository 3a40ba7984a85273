import path from 'node:path';
import { type CommandOptions, type CommandResult, runCommand, withDefaultUmask } from '../lib/command.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { pathExists } from '../lib/files.ts';
import { gitConfigEnv } from '../lib/git-config.ts';
import { redactUrl } from './names.ts';

export interface GitSettings {
  /** The directory with `known_hosts` and, if the operator provided one, the private key `id`. */
  sshDirectory?: string;
  /** The directory with the same files from the cluster's settings. */
  clusterSshDirectory?: string;
  /** Also allows `file://` URLs, for tests. */
  allowFile?: boolean;
  /** The timeout of `resolve`. */
  resolveTimeoutMs?: number;
  /** A transfer is aborted if an HTTP server sends nothing for this long. */
  idleTimeoutSeconds?: number;
  /** Extra environment for git, such as `https_proxy`. */
  env?: Readonly<Record<string, string>>;
}

interface GitCallOptions
  extends Pick<CommandOptions, 'accept' | 'cwd' | 'env' | 'input' | 'onLine' | 'signal'> {
  timeoutMs: number;
  /** Git settings for this call. They are passed in the environment, so `ps` does not show them. */
  config?: Readonly<Record<string, string>>;
}

/**
 * Runs git in a process group. An abort also terminates its children (git-remote-https, ssh,
 * git-lfs), which simple-git would leave running.
 */
export type CallGit = (args: readonly string[], options: GitCallOptions) => Promise<CommandResult>;

export type RepositoryCallOptions = Omit<GitCallOptions, 'signal' | 'timeoutMs'>;

/** Runs git in a repository into which a commit has been fetched. */
export type CallGitInRepository = (
  args: readonly string[],
  options?: RepositoryCallOptions,
) => Promise<CommandResult>;

/** The protocols allowed for a repository and for its submodules, whose URLs it controls. */
const PROTOCOLS = ['https', 'http', 'ssh', 'git'];

export function createCallGit(settings: GitSettings & { protocols?: readonly string[] }): CallGit {
  const { sshDirectory = '/etc/covey/ssh', allowFile = false, env: extraEnv = {} } = settings;
  const { protocols = allowFile ? [...PROTOCOLS, 'file'] : PROTOCOLS } = settings;
  // A server sends a keepalive every 5 s while it builds a pack, so 30 s without data means that it
  // is gone.
  const { idleTimeoutSeconds = 30 } = settings;
  return async (args, { config = {}, env = {}, ...options }) => {
    const environment = {
      ...extraEnv,
      GIT_TERMINAL_PROMPT: '0',
      GIT_ASKPASS: 'true',
      GIT_SSH_COMMAND: await gitSshCommand(sshDirectory, settings.clusterSshDirectory),
      // In bytes per second, so only a transfer without any data is too slow.
      GIT_HTTP_LOW_SPEED_LIMIT: '1',
      GIT_HTTP_LOW_SPEED_TIME: String(idleTimeoutSeconds),
      GIT_ALLOW_PROTOCOL: protocols.join(':'),
      ...gitConfigEnv(config),
      ...env,
    };
    const runOptions = { env: environment, redact: redactUrl, label: `git ${args[0]}` };
    return withDefaultUmask(() => runCommand('git', args, { ...options, ...runOptions }));
  };
}

/**
 * Returns the ssh command line with the node's key, or else the cluster's, and with the known hosts
 * of both. The paths are validated, so the result is safe to pass to a shell.
 */
export async function gitSshCommand(nodeDir: string, clusterDir?: string): Promise<string> {
  const shared = clusterDir !== undefined && (await pathExists(clusterDir)) ? [clusterDir] : [];
  let key: string | undefined;
  for (const dir of [nodeDir, ...shared]) {
    if (!/^[\w./-]+$/.test(dir))
      throw new CoveyError(
        'invalid',
        `The path of the SSH key directory ${dir} must contain only letters, digits, "_", ".", "/" and "-".`,
      );
    if (await pathExists(path.join(dir, 'id'))) key ??= path.join(dir, 'id');
  }
  const options = [
    'BatchMode=yes',
    'StrictHostKeyChecking=yes',
    `UserKnownHostsFile=${path.join(nodeDir, 'known_hosts')}`,
    ...shared.map((dir) => `GlobalKnownHostsFile=${path.join(dir, 'known_hosts')}`),
    'ConnectTimeout=10',
    'ServerAliveInterval=15',
    'ServerAliveCountMax=2',
  ];
  const identity = key ? ['-i', key, '-o', 'IdentitiesOnly=yes'] : [];
  return ['ssh', ...identity, ...options.flatMap((option) => ['-o', option])].join(' ');
}

/** Converts a git failure or timeout into `unavailable`. Other errors, such as an abort, pass. */
export function unreadableRepositoryError(name: string, thrown: unknown): CoveyError {
  const error = asCoveyError(thrown);
  if (error.code !== 'failed' && error.code !== 'timeout') return error;
  return new CoveyError('unavailable', `Cannot read ${name}: ${error.message}`, {
    cause: error,
    hint: 'Check the URL, and `git.key` and `git.knownHosts` in `covey cluster config list`.',
  });
}

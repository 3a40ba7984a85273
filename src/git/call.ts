import path from 'node:path';
import { type RunOptions, type RunOutcome, run, withUsualModes } from '../lib/command.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { exists } from '../lib/files.ts';
import { gitConfigEnv } from '../lib/git-config.ts';
import { redactUrl } from './names.ts';

export interface GitSettings {
  /** Folder with `known_hosts` and, if the operator gave one, the private key `id`. */
  sshFolder?: string;
  /** Takes `file://` too, for tests. */
  allowFile?: boolean;
  /** Until `resolve` gives up, milliseconds. */
  resolveTimeoutMs?: number;
  /** How long a web server may send nothing at all until a transfer ends, seconds. */
  silenceSeconds?: number;
  /** Until `checkout` gives up, milliseconds. */
  checkoutTimeoutMs?: number;
  /** Added to git's environment (`https_proxy`, say). */
  env?: Readonly<Record<string, string>>;
}

interface GitCallOptions extends Pick<RunOptions, 'accept' | 'cwd' | 'env' | 'input' | 'onLine' | 'signal'> {
  timeoutMs: number;
  /** Git's settings for this call, in its environment: no list of processes shows them. */
  config?: Readonly<Record<string, string>>;
}

/**
 * Runs git in a process group. An abort also terminates its children (git-remote-https, ssh,
 * git-lfs), which simple-git would leave running.
 */
export type CallGit = (args: readonly string[], options: GitCallOptions) => Promise<RunOutcome>;

export type CallOptions = Omit<GitCallOptions, 'signal' | 'timeoutMs'>;

/** Runs git in a repository of which a commit was fetched. */
export type Fetched = (args: readonly string[], options?: CallOptions) => Promise<RunOutcome>;

/** How git may reach a repository and its submodules, whose URLs the repository gives. */
const PROTOCOLS = ['https', 'http', 'ssh', 'git'];

export function makeCallGit(settings: GitSettings & { protocols?: readonly string[] }): CallGit {
  const { sshFolder = '/etc/covey/ssh', allowFile = false, env: extraEnv = {} } = settings;
  const { protocols = allowFile ? [...PROTOCOLS, 'file'] : PROTOCOLS } = settings;
  // A server that packs sends a sign of life every 5 s: who says nothing for 30 s has gone.
  const { silenceSeconds = 30 } = settings;
  return async (args, { config = {}, env = {}, ...options }) => {
    const environment = {
      ...extraEnv,
      GIT_TERMINAL_PROMPT: '0',
      GIT_ASKPASS: 'true',
      GIT_SSH_COMMAND: await sshCommand(sshFolder),
      // Bytes a second: less than one is none.
      GIT_HTTP_LOW_SPEED_LIMIT: '1',
      GIT_HTTP_LOW_SPEED_TIME: String(silenceSeconds),
      GIT_ALLOW_PROTOCOL: protocols.join(':'),
      ...gitConfigEnv(config),
      ...env,
    };
    const more = { env: environment, redact: redactUrl, label: `git ${args[0]}` };
    return withUsualModes(() => run('git', args, { ...options, ...more }));
  };
}

/** Ssh with this node's key, as one text. The folder's name is checked, so a shell may read it. */
export async function sshCommand(folder: string): Promise<string> {
  if (!/^[\w./-]+$/.test(folder))
    throw new CoveyError(
      'invalid',
      `The path of the SSH key directory ${folder} must contain only letters, digits, "_", ".", "/" and "-".`,
    );
  const key = path.join(folder, 'id');
  const options = [
    'BatchMode=yes',
    'StrictHostKeyChecking=yes',
    `UserKnownHostsFile=${path.join(folder, 'known_hosts')}`,
    'ConnectTimeout=10',
    'ServerAliveInterval=15',
    'ServerAliveCountMax=2',
  ];
  const identity = (await exists(key)) ? ['-i', key, '-o', 'IdentitiesOnly=yes'] : [];
  return ['ssh', ...identity, ...options.flatMap((option) => ['-o', option])].join(' ');
}

/** The error of a repository that git could not read; a caller's abort stays what it is. */
export function unreadable(name: string, thrown: unknown): CoveyError {
  const error = asCoveyError(thrown);
  if (error.code !== 'failed' && error.code !== 'timeout') return error;
  return new CoveyError('unavailable', `Cannot read ${name}: ${error.message}`, {
    cause: error,
    hint: 'Check the URL, and the SSH key and known_hosts in /etc/covey/ssh on this node.',
  });
}

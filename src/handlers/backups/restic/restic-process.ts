import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { execa } from 'execa';
import { z } from 'zod';
import { backgroundEnvironment, commandFailure, streamSettings } from '../../../lib/command.ts';
import { abortError } from '../../../lib/errors.ts';
import { readJson } from '../../../lib/json.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { type ResticRepository, sshHostArguments, urlWithRestAccount } from './repository.ts';
import {
  classifyResticFailure,
  isPermanentResticError,
  isResticLockFailure,
  resticError,
} from './restic-errors.ts';

export interface ResticProcessDeps {
  /** Holds restic's cache and temporary files, so its disk needs free space. */
  workDir: string;
  /** Returns the ssh command for `sftp:` URLs, without the host. */
  ssh: () => Promise<string>;
}

interface ProcessOptions {
  signal: AbortSignal;
  timeoutMs: number;
  cwd?: string;
  /** Exit codes other than 0 that are results rather than failures. */
  accept?: readonly number[];
  /** Fails at this many backend retries in a row. By default restic retries for 15 minutes. */
  maxRetries?: number;
  /** Fails at the first error in writing the lock, without retries. */
  failOnLockError?: boolean;
  /** The command yields to the apps. Those in `BACKGROUND_VERBS` always do. */
  isBackground?: boolean | undefined;
}

/** Runs restic commands. Errors: those of `resticError`, and `cancelled`. */
export interface ResticProcess {
  /** Yields stdout, which is complete only if the iteration ends without an error. */
  stream(
    repository: ResticRepository,
    args: readonly string[],
    options: ProcessOptions,
  ): AsyncIterable<Buffer>;
  /** Returns stdout. */
  run(repository: ResticRepository, args: readonly string[], options: ProcessOptions): Promise<string>;
  /** Passes each line of stdout to `onLine`, and returns the exit code. */
  follow(
    repository: ResticRepository,
    args: readonly string[],
    options: ProcessOptions & { onLine: (line: string) => void },
  ): Promise<number>;
}

const ENVIRONMENT = {
  // One processor and eager garbage collection: 30,000 files of 420 MB need 97 MB of memory. The
  // index of a large repository may use more, up to the limit.
  GOMAXPROCS: '1',
  GOGC: '20',
  GOMEMLIMIT: '256MiB',
  // Each BTRFS snapshot has another device number, which would make all directory metadata new.
  RESTIC_FEATURES: 'device-id-for-hardlinks',
  RESTIC_PROGRESS_FPS: '0.5',
  TZ: 'UTC',
};

/** No stopped app waits for these commands, whereas one may wait for a restore. */
const BACKGROUND_VERBS = ['backup', 'check', 'prune'];

/** After SIGTERM restic has this long to remove its lock. Docker gives the peer 30 s to stop. */
const KILL_DELAY_MS = 20_000;

const MAX_STDERR_LINES = 20;

const NOT_SECRET = ['AWS_DEFAULT_REGION', 'RESTIC_CACERT'];

const RETRY = / returned error, retrying after \S+: /;
const RECOVERED = /operation successful after \d+ retries/;

/** Restic has given up on an upload. Version 0.18 then often deadlocks instead of exiting. */
const FAILED_UPLOAD = /^Save\(<data\/\w+>\) failed: /;

/** Go stack traces, and restic's response to SIGTERM. */
const NOISE =
  /^(\t|(github\.com|golang\.org)\/\S+$|(main|runtime)\.\S+$)|signal \w+ received|context canceled/;

const jsonErrorSchema = z.object({
  message: z.string().optional(),
  error: z.object({ message: z.string() }).optional(),
});

/** Returns the messages in a line of stderr, which is JSON if the command has `--json`. */
function messagesIn(line: string): string[] {
  const json = readJson(line, jsonErrorSchema);
  return (json?.message ?? json?.error?.message ?? line)
    .split('\n')
    .filter((each) => each.trim() !== '' && !NOISE.test(each))
    .map((each) => each.trim().replace(/^Fatal: /, ''));
}

/** Returns the last lines that ssh has logged, and removes the file. Never rejects. */
async function takeSshLog(file: string): Promise<string[]> {
  try {
    const log = await readFile(file, 'utf8');
    await rm(file);
    return messagesIn(log).slice(-MAX_STDERR_LINES);
  } catch {
    return []; // ssh has not started, and restic reports why
  }
}

/** Replaces the password and the credentials of a repository in a text. */
export function redactRepositorySecrets(
  { password, credentials }: ResticRepository,
  message: string,
): string {
  const values = Object.entries(credentials).flatMap(([name, value]) =>
    NOT_SECRET.includes(name) ? [] : [value, encodeURIComponent(value)],
  );
  const secrets = [password, ...values].filter((value) => value.length > 3);
  return secrets.reduce((all, secret) => all.replaceAll(secret, '***'), message);
}

/**
 * Restic treats a lock as stale if it has the local host name and a PID that does not exist. That
 * is wrong between containers, and between machines with the same name. Every command therefore
 * runs in a UTS namespace, under a host name that only this instance uses. Its `unlock` then
 * removes the locks of others only when they are 30 minutes old, and so does theirs.
 */
export function createResticProcess({ workDir, ssh }: ResticProcessDeps): ResticProcess {
  const lockHost = `covey-${randomBytes(8).toString('hex')}-${hostname()
    .replace(/[^a-z0-9]/gi, '')
    .slice(0, 40)}`.replace(/-$/, '');
  const launcher = ['--uts', 'sh', '-c', 'hostname "$0" && exec restic "$@"', lockHost];

  async function start(
    repository: ResticRepository,
    [verb = '', ...args]: readonly string[],
    options: ProcessOptions,
  ) {
    const { signal, timeoutMs, cwd, accept = [], maxRetries, failOnLockError } = options;
    const { url, password, credentials } = repository;
    const [cache, temporary] = [join(workDir, 'cache'), join(workDir, 'tmp')];
    for (const directory of [cache, temporary]) await mkdir(directory, { recursive: true, mode: 0o700 });
    // Restic may exit before it has relayed the errors of ssh, so ssh writes them to a file.
    const sshLog = url.startsWith('sftp:') ? join(temporary, `ssh-${randomUUID()}.log`) : undefined;
    const sftp = sshLog
      ? ['-o', `sftp.command=${await ssh()} -E ${shellQuote(sshLog)} ${sshHostArguments(url)} -s sftp`]
      : [];
    if (signal.aborted) throw abortError(signal, `restic ${verb}`);
    // Only restic gets the signal: it needs its ssh process to remove its lock.
    const child = execa('unshare', [...launcher, verb, ...sftp, ...args], {
      ...streamSettings,
      env: {
        ...streamSettings.env,
        ...ENVIRONMENT,
        ...((options.isBackground || BACKGROUND_VERBS.includes(verb)) && backgroundEnvironment),
        ...credentials,
        RESTIC_REPOSITORY: urlWithRestAccount(repository),
        RESTIC_PASSWORD: password,
        RESTIC_CACHE_DIR: cache,
        TMPDIR: temporary,
      },
      ...(cwd !== undefined && { cwd }),
      cancelSignal: signal,
      timeout: timeoutMs,
      forceKillAfterDelay: KILL_DELAY_MS,
      stdin: 'ignore',
      buffer: false,
    });

    const sshLines = sshLog ? Promise.allSettled([child]).then(() => takeSshLog(sshLog)) : [];
    let lines: string[] = [];
    let retries = 0;
    let isStopped = false;
    const stderr = createInterface({ input: child.stderr, crlfDelay: Number.POSITIVE_INFINITY });
    const closed = once(stderr, 'close');
    stderr.on('line', (line) => {
      if (isStopped) return;
      if (RECOVERED.test(line)) {
        [lines, retries] = [lines.filter((each) => !RETRY.test(each)), 0];
        return;
      }
      lines = [...lines, ...messagesIn(line)].slice(-MAX_STDERR_LINES);
      if (RETRY.test(line)) {
        retries += 1;
        isStopped =
          retries === maxRetries ||
          isPermanentResticError(line, url) ||
          (failOnLockError === true && isResticLockFailure(line));
      } else isStopped = FAILED_UPLOAD.test(line);
      if (isStopped) child.kill();
    });

    async function exitCode(): Promise<number> {
      const [result, fromSsh] = await Promise.all([child, sshLines, closed]);
      const { exitCode: code, timedOut } = result;
      if (result.isCanceled) throw abortError(signal, `restic ${verb}`);
      if (code === 0 || (code !== undefined && accept.includes(code))) return code;
      if (result.signal === 'SIGKILL' && !timedOut && !isStopped)
        throw commandFailure(result, `restic ${verb}`, '');
      const messages = new Set([...fromSsh, ...lines].map((line) => line.replace(RETRY, ': ')));
      if (timedOut) messages.add(`restic ${verb} timed out after ${timeoutMs / 1000} s`);
      else if (code === undefined || messages.size === 0)
        messages.add(`restic ${verb} exited with ${code ?? result.signal ?? result.code}`);
      const redact = (message: string) => redactRepositorySecrets(repository, message);
      const outcome = { url, scratch: workDir, exitCode: code, timedOut, lines: [...messages], redact };
      throw resticError(classifyResticFailure(outcome), url);
    }

    return { stdout: child.stdout, exitCode, kill: () => child.kill() };
  }

  async function* stream(...call: Parameters<typeof start>): AsyncGenerator<Buffer> {
    const { stdout, exitCode, kill } = await start(...call);
    try {
      try {
        yield* stdout;
      } catch (thrown) {
        await exitCode(); // restic's error explains more than a broken pipe
        throw thrown;
      }
      await exitCode();
    } finally {
      kill(); // the reader may stop early
    }
  }

  return {
    stream,
    run: (...call) => text(Readable.from(stream(...call))),
    follow: async (repository, args, options) => {
      const { stdout, exitCode } = await start(repository, args, options);
      const lines = createInterface({ input: stdout, crlfDelay: Number.POSITIVE_INFINITY });
      lines.on('line', options.onLine);
      const [code] = await Promise.all([exitCode(), once(lines, 'close')]);
      return code;
    },
  };
}

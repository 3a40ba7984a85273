import { CoveyError } from '../../../lib/errors.ts';
import { joinSentences, SINGLE_LINE_OUTPUT, withOutput } from '../../../lib/output-block.ts';
import { sftpPortHint, unknownHostKeyHint } from './sftp-hints.ts';

/** Why a restic command failed. */
export type ResticFailureKind =
  | 'no-repository'
  | 'locked'
  | 'wrong-password'
  | 'full'
  | 'local-full'
  | 'untrusted'
  | 'unknown-host-key'
  | 'changed-host-key'
  | 'denied'
  | 'unreachable'
  | 'timeout'
  | 'other';

export interface ResticFailure {
  kind: ResticFailureKind;
  /** The relevant lines of stderr, without secrets. */
  detail: string;
  /** True if restic could not acquire or refresh its lock, for any reason. */
  isLockError: boolean;
}

const EXIT_CODES: Readonly<Record<number, ResticFailureKind>> = {
  10: 'no-repository',
  11: 'locked',
  12: 'wrong-password',
};

/** Backend errors. Restic exits with 1 for all of them, so only the text identifies them. */
const PATTERNS: readonly (readonly [ResticFailureKind, RegExp])[] = [
  ['full', /no space left|quota exceeded|quota is exceeded|cap exceeded|disk full|\(507\)/i],
  ['full', /insufficient storage|StorageFull|minimum free (drive|disk) threshold/i],
  ['untrusted', /x509: /],
  ['unknown-host-key', /host key verification|no \S+ host key is known/i],
  ['denied', /access ?denied|permission denied|\(40[13]\)|read-only file system/i],
  ['denied', /access key id|signature we calculated|token has expired|token is malformed/i],
  ['no-repository', /bucket does not exist|NoSuchBucket|no (such )?bucket/i],
  ['unreachable', /connection (refused|reset|closed|timed out)|no such host|could not resolve/i],
  ['unreachable', /i\/o timeout|no route to host|network is unreachable|deadline exceeded|broken pipe/i],
];

/** Restic retries these for 15 minutes, although only an operator can fix them. */
const PERMANENT: readonly ResticFailureKind[] = ['full', 'untrusted', 'denied', 'no-repository'];

/** ssh prints this before the line that it also prints for an unknown key. */
const CHANGED_HOST_KEY = /host key for \S+ has changed/i;

const CONNECTION_FAILURES: readonly ResticFailureKind[] = [
  'unknown-host-key',
  'denied',
  'unreachable',
  'timeout',
  'other',
];

const LOCK_FAILURE = /Save\(<lock\/|unable to create lock|invalid lock file|failed to refresh (stale )?lock/;

const MAX_DETAIL_LINES = 4;

function kindOfLine(line: string, url: string): ResticFailureKind | undefined {
  // The path of the repository may contain any word.
  const text = line.replaceAll(url, '');
  return PATTERNS.find(([, pattern]) => pattern.test(text))?.[0];
}

export const isPermanentResticError = (line: string, url: string): boolean =>
  PERMANENT.includes(kindOfLine(line, url) ?? 'other');

export const isResticLockFailure = (line: string): boolean => LOCK_FAILURE.test(line);

/** Classifies a failed command by its exit code, or else by the last error that it printed. */
export function classifyResticFailure(run: {
  url: string;
  /** The directory of restic's cache and temporary files on this node. */
  scratch: string;
  exitCode: number | undefined;
  timedOut: boolean;
  lines: readonly string[];
  redact: (text: string) => string;
}): ResticFailure {
  const { url, scratch, exitCode = 1, timedOut, lines, redact } = run;
  const changedKey = lines.find((line) => CHANGED_HOST_KEY.test(line));
  if (changedKey !== undefined)
    return { kind: 'changed-host-key', detail: redact(changedKey), isLockError: false };
  const cause = lines.findLast((line) => kindOfLine(line, url) !== undefined);
  const byText = cause === undefined ? undefined : kindOfLine(cause, url);
  const isLocal = byText === 'full' && cause?.includes(`${scratch}/`);
  const kind = EXIT_CODES[exitCode] ?? (isLocal ? 'local-full' : byText) ?? (timedOut ? 'timeout' : 'other');
  const shown = cause === undefined ? shorten(lines) : [cause];
  const isLockError = kind === 'locked' || lines.some(isResticLockFailure);
  return { kind, detail: redact(shown.join('\n')), isLockError };
}

/**
 * The first lines name the cause, and the last one is restic's conclusion. Drops the lines between
 * them until the rest fits into `singleLine`, which would otherwise cut off the cause.
 */
function shorten(lines: readonly string[]): readonly string[] {
  const fits = lines.length <= MAX_DETAIL_LINES && lines.join(' | ').length <= SINGLE_LINE_OUTPUT;
  return fits || lines.length <= 2 ? lines : shorten(lines.toSpliced(-2, 1));
}

const failures = new WeakMap<Error, ResticFailure>();

/** Returns undefined for an error that is not the failure of a restic command. */
export const resticFailureOf = (thrown: unknown): ResticFailure | undefined =>
  thrown instanceof Error ? failures.get(thrown) : undefined;

export const isBackupStoreFull = (thrown: unknown): boolean => resticFailureOf(thrown)?.kind === 'full';

/** Returns the error for users. `resticFailureOf` maps it back to the failure. */
export function resticError(failure: ResticFailure, url: string): CoveyError {
  const described = describe(failure, url);
  // On port 22, the host may have no server, or another server with other keys and accounts.
  const portHint = CONNECTION_FAILURES.includes(failure.kind) ? sftpPortHint(url) : undefined;
  const error = portHint
    ? new CoveyError(described.code, described.message, {
        hint: joinSentences([portHint, ...(described.hint ? [described.hint] : [])]),
      })
    : described;
  failures.set(error, failure);
  return error;
}

function describe({ kind, detail }: ResticFailure, url: string): CoveyError {
  switch (kind) {
    case 'no-repository':
      return new CoveyError('not-found', `There is no repository at ${url}.`, {
        hint: 'If the store is a directory, check that it is mounted on this node. To create a new repository, run `covey backup store URL`.',
      });
    case 'locked':
      return new CoveyError('locked', `Another restic process has locked the repository ${url}.`, {
        hint: 'Try again later. The lock of a process that died expires after 30 minutes.',
      });
    case 'wrong-password':
      return new CoveyError('refused', `The password is wrong for the repository ${url}.`, {
        hint: 'Run `covey backup store URL` with the password that the repository was created with, or with another URL.',
      });
    case 'full':
      return new CoveyError('unavailable', withOutput(`The backup store ${url} is full.`, detail), {
        hint: 'Enlarge the store, or shorten the retention, which deletes older backups: see docs/guides/backup-store.md, "A full store".',
      });
    case 'local-full':
      return new CoveyError(
        'unavailable',
        withOutput(`This node has no space for restic's temporary files.`, detail),
        {
          hint: 'Free space in the volume store: see docs/guides/disk-space.md.',
        },
      );
    case 'untrusted':
      return new CoveyError(
        'denied',
        withOutput(`The TLS certificate of the backup store ${url} is not trusted.`, detail),
        { hint: 'For a private CA, set `RESTIC_CACERT`: see docs/reference/backups.md, "A private CA".' },
      );
    case 'unknown-host-key':
      return new CoveyError(
        'denied',
        withOutput(`The SSH host key of the backup store ${url} is unknown.`, detail),
        {
          hint: unknownHostKeyHint(url),
        },
      );
    case 'changed-host-key':
      return new CoveyError(
        'denied',
        withOutput(`The SSH host key of the backup store ${url} has changed.`, detail),
        {
          hint: "If the server was reinstalled, replace its key in the setting `git.knownHosts`, or in the node's file /etc/covey/ssh/known_hosts. Otherwise another machine may be answering in its place.",
        },
      );
    case 'denied':
      return new CoveyError(
        'denied',
        withOutput(`The backup store ${url} denied access to this node.`, detail),
        {
          hint: 'Set new credentials with `covey backup store URL`. See docs/guides/backups.md, "Store types and credentials".',
        },
      );
    case 'unreachable':
    case 'timeout':
      return new CoveyError('unavailable', withOutput(`The backup store ${url} is unreachable.`, detail), {
        hint: 'Check that the store is up and reachable from this node. The next backup resumes the upload.',
      });
    case 'other':
      return new CoveyError('failed', withOutput(`restic failed on the backup store ${url}.`, detail));
  }
}

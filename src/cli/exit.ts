import type { ErrorCode } from '../lib/errors.ts';

export const EXIT_USAGE = 64;

/** The exit status of read-only commands that find problems or differences. */
export const EXIT_PROBLEMS = 1;

export const EXIT_CHECK_NOT_RUN = 2;

/** The exit status and meaning of each error code. The status is from sysexits.h if it has one. */
const errors: Record<ErrorCode, readonly [status: number, meaning: string]> = {
  failed: [2, 'a step or an external command failed'],
  invalid: [65, 'the request, a file or a record is invalid'],
  'not-found': [66, 'the app, file or other object does not exist'],
  unavailable: [69, 'a peer, Consul, Docker, git or a proxy is unreachable'],
  internal: [70, 'a bug in covey'],
  refused: [72, "the cluster's current state does not allow the request"],
  conflict: [73, 'the object already exists or belongs to another app'],
  locked: [75, 'another operation has locked the app'],
  denied: [77, 'the certificate or token lacks the permission'],
  timeout: [124, 'the request timed out'],
  cancelled: [130, 'the command was interrupted'],
};

const codes = Object.keys(errors) as ErrorCode[];

export const exitCodes = Object.fromEntries(codes.map((code) => [code, errors[code][0]])) as Record<
  ErrorCode,
  number
>;

interface ExitStatus {
  readonly status: number;
  readonly code?: ErrorCode;
  readonly meaning: string;
}

export const exitTable: readonly ExitStatus[] = [
  { status: 0, meaning: 'success' },
  {
    status: EXIT_PROBLEMS,
    meaning: 'the command ran, and found problems or differences',
  },
  { status: EXIT_USAGE, meaning: 'the command line is invalid' },
  ...codes.map((code) => ({ status: exitCodes[code], code, meaning: errors[code][1] })),
].toSorted((a, b) => a.status - b.status);

/**
 * The exit statuses of each command, apart from errors. 0 is listed if it means more than success.
 */
export const exitStatusesByCommand: Readonly<Record<string, readonly ExitStatus[]>> = {
  app: [{ status: EXIT_PROBLEMS, meaning: 'the app has problems, or part of its state is unknown' }],
  check: [
    { status: 0, meaning: 'no problems were found' },
    { status: EXIT_PROBLEMS, meaning: 'problems were found' },
    { status: EXIT_CHECK_NOT_RUN, meaning: 'the check could not run' },
  ],
  config: [{ status: EXIT_PROBLEMS, meaning: 'a node failed to apply the stored settings' }],
  dns: [{ status: EXIT_PROBLEMS, meaning: 'records cannot be updated' }],
  domain: [{ status: EXIT_PROBLEMS, meaning: '`domain check`: a step failed' }],
  'floating-ip': [{ status: EXIT_PROBLEMS, meaning: 'no serving node holds the address, or its hook fails' }],
  certificates: [
    { status: EXIT_PROBLEMS, meaning: 'a certificate has a problem; with `--retry`, a rate limit applies' },
  ],
  doctor: [
    { status: EXIT_PROBLEMS, meaning: 'a check reported an error; warnings do not affect the status' },
  ],
  drain: [
    {
      status: EXIT_PROBLEMS,
      meaning: 'an app failed to move, no node can receive it, or its record is unreadable',
    },
  ],
  'test-notification': [{ status: EXIT_PROBLEMS, meaning: 'a message was not delivered' }],
  drill: [{ status: EXIT_PROBLEMS, meaning: 'at least one request failed' }],
  event: [{ status: 0, meaning: 'the event was fired; with `--wait`, its operation succeeded' }],
  history: [{ status: EXIT_PROBLEMS, meaning: 'the history of an app is unreadable' }],
  exec: [
    { status: 0, meaning: "the command succeeded; otherwise covey exits with the command's status" },
    { status: 126, meaning: 'the command could not be started' },
    { status: 127, meaning: 'the program does not exist in the container' },
  ],
  run: [
    { status: 0, meaning: "the command succeeded; otherwise covey exits with the command's status" },
    { status: 126, meaning: 'the command could not be started' },
    { status: 127, meaning: 'the program does not exist in the container' },
  ],
  'port-forward': [{ status: 0, meaning: 'stopped with Ctrl-C' }],
  logs: [
    { status: exitCodes.cancelled, meaning: 'stopped with Ctrl-C; with `--follow`, no error is printed' },
  ],
  outdated: [{ status: EXIT_PROBLEMS, meaning: "an app's master could not report its images" }],
  records: [{ status: EXIT_PROBLEMS, meaning: 'conflicts exist (only without `restore` or `accept`)' }],
  releases: [{ status: EXIT_PROBLEMS, meaning: "the app's master is unreachable" }],
  render: [{ status: EXIT_PROBLEMS, meaning: 'with `--diff`, the configurations differ' }],
  restore: [{ status: EXIT_PROBLEMS, meaning: 'with `--all`, at least one app failed to restore' }],
  secret: [{ status: EXIT_PROBLEMS, meaning: '`secret list`: a secret that a service uses is not set' }],
  snapshots: [{ status: EXIT_PROBLEMS, meaning: 'a node is unreachable' }],
  status: [
    {
      status: EXIT_PROBLEMS,
      meaning: 'the cluster has problems; with `--if-lost`, the loss would need an operator',
    },
  ],
  watch: [{ status: exitCodes.cancelled, meaning: 'stopped with Ctrl-C; no error is printed' }],
};

/** Formats the table for `covey --help`, or the statuses of one command. */
export function exitHelp(statuses: readonly ExitStatus[] = exitTable): string {
  const lines = statuses.map(({ status, code, meaning }) => {
    const name = code === undefined ? '' : ` (${code})`;
    return `  ${String(status).padStart(3)}  ${meaning}${name}`;
  });
  return ['Exit status:', ...lines].join('\n');
}

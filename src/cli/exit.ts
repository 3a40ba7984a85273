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

const settingsFailed = [{ status: EXIT_PROBLEMS, meaning: 'a node failed to apply the stored settings' }];
const dnsFailed = [{ status: EXIT_PROBLEMS, meaning: 'records cannot be updated' }];
const floatingIpFailed = [
  { status: EXIT_PROBLEMS, meaning: 'no serving node holds the address, or its hook fails' },
];
const remoteCommandStatuses = [
  { status: 0, meaning: "the command succeeded; otherwise covey exits with the command's status" },
  { status: 126, meaning: 'the command could not be started' },
  { status: 127, meaning: 'the program does not exist in the container' },
];

/**
 * The exit statuses of each command by its path, apart from errors. 0 is listed if it means more
 * than success.
 */
export const exitStatusesByCommand: Readonly<Record<string, readonly ExitStatus[]>> = {
  'app show': [{ status: EXIT_PROBLEMS, meaning: 'the app has problems, or part of its state is unknown' }],
  check: [
    { status: 0, meaning: 'no problems were found' },
    { status: EXIT_PROBLEMS, meaning: 'problems were found' },
    { status: EXIT_CHECK_NOT_RUN, meaning: 'the check could not run' },
  ],
  'cluster apply': [
    { status: 0, meaning: 'the cluster matches the file' },
    { status: EXIT_PROBLEMS, meaning: 'differences were found with `--plan`, or are left without it' },
  ],
  'cluster export': [
    { status: EXIT_PROBLEMS, meaning: 'an app is missing, because its record is unreadable' },
  ],
  'cluster config list': settingsFailed,
  'cluster config set': settingsFailed,
  'cluster config remove': settingsFailed,
  'cluster dns set': dnsFailed,
  'cluster dns show': dnsFailed,
  'cluster dns remove': dnsFailed,
  'domain check': [{ status: EXIT_PROBLEMS, meaning: 'a step failed' }],
  'cluster floating-ip set': floatingIpFailed,
  'cluster floating-ip show': floatingIpFailed,
  'domain certificates': [
    { status: EXIT_PROBLEMS, meaning: 'a certificate has a problem; with `--retry`, a rate limit applies' },
  ],
  'node doctor': [
    { status: EXIT_PROBLEMS, meaning: 'a check reported an error; warnings do not affect the status' },
  ],
  'node drain': [
    {
      status: EXIT_PROBLEMS,
      meaning: 'an app failed to move, no node can receive it, or its record is unreadable',
    },
  ],
  'debug test-notification': [{ status: EXIT_PROBLEMS, meaning: 'a message was not delivered' }],
  'debug drill': [{ status: EXIT_PROBLEMS, meaning: 'at least one request failed' }],
  'debug event': [{ status: 0, meaning: 'the event was fired; with `--wait`, its operation succeeded' }],
  'app history': [{ status: EXIT_PROBLEMS, meaning: 'the history of an app is unreadable' }],
  exec: remoteCommandStatuses,
  run: remoteCommandStatuses,
  'port-forward': [{ status: 0, meaning: 'stopped with Ctrl-C' }],
  logs: [
    { status: exitCodes.cancelled, meaning: 'stopped with Ctrl-C; with `--follow`, no error is printed' },
  ],
  'app outdated': [{ status: EXIT_PROBLEMS, meaning: "an app's master could not report its images" }],
  'cluster recover': [
    { status: EXIT_PROBLEMS, meaning: 'the cluster works, but an app could not be failed over' },
  ],
  'cluster records': [
    { status: EXIT_PROBLEMS, meaning: 'conflicts exist (only without `restore` or `accept`)' },
  ],
  'app releases': [{ status: EXIT_PROBLEMS, meaning: "the app's master is unreachable" }],
  'debug report': [{ status: EXIT_PROBLEMS, meaning: 'the archive was written, but parts are missing' }],
  'debug render': [{ status: EXIT_PROBLEMS, meaning: 'with `--diff`, the configurations differ' }],
  'backup restore': [{ status: EXIT_PROBLEMS, meaning: 'with `--all`, at least one app failed to restore' }],
  'secret list': [{ status: EXIT_PROBLEMS, meaning: 'a secret that a service uses is not set' }],
  'snapshot list': [{ status: EXIT_PROBLEMS, meaning: 'a node is unreachable' }],
  'snapshot remove': [{ status: EXIT_PROBLEMS, meaning: 'a node is unreachable' }],
  status: [
    {
      status: EXIT_PROBLEMS,
      meaning: 'the cluster has problems; with `--if-lost`, the loss would need an operator',
    },
  ],
  'cluster watch': [{ status: exitCodes.cancelled, meaning: 'stopped with Ctrl-C; no error is printed' }],
};

/** Formats the table for `covey help exit-status`, or the statuses of one command. */
export function exitHelp(statuses: readonly ExitStatus[] = exitTable): string {
  const lines = statuses.map(({ status, code, meaning }) => {
    const name = code === undefined ? '' : ` (${code})`;
    return `  ${String(status).padStart(3)}  ${meaning}${name}`;
  });
  return ['Exit status:', ...lines].join('\n');
}

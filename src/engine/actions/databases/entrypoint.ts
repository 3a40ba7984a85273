// An entrypoint can create configuration files, and add options and variables. covey therefore runs it
// before a temporary server starts, with a recorder in the place of `postgres`.
import { posix } from 'node:path';
import { parseEnvironment } from '../../../app/databases/locations.ts';
import type { RunInHelper } from '../../../docker/helper-container.ts';
import type { ImageConfig } from '../../../docker/images/images.ts';
import { withOutput } from '../../../lib/output-block.ts';
import { pollFor } from '../../../lib/retry.ts';
import { timeoutSignal } from '../../../lib/timeout.ts';
import type { ServiceDefinition } from './service.ts';

const RECORD_DIRECTORY = '/covey-launch';
const RECORD_PATH = `${RECORD_DIRECTORY}/record`;

/** The app is stopped meanwhile, and an entrypoint that waits for the network would never finish. */
const ENTRYPOINT_TIMEOUT_MS = 30_000;
const POLL_INTERVAL_MS = 100;
const OUTPUT_BYTES = 1_000;

/**
 * Runs the real program for anything but a server. Otherwise it writes the number of its arguments, the
 * arguments and its variables, each followed by NUL. It then waits, so that the entrypoint does not continue.
 */
const RECORDER = `#!/bin/sh
for word; do
  case $word in
    -V | -C* | -\\? | --version | --help | --describe-config | --boot | --check | --single)
      exec "$(readlink -f "$0").covey" "$@" ;;
  esac
done
{ printf '%s\\000' "$#" "$@"; cat /proc/self/environ; } > ${RECORD_PATH}.$$
mv ${RECORD_PATH}.$$ ${RECORD_PATH}
exec sleep 86400`;

/** The file itself is replaced, because `pg_ctl` and some scripts do not search the path. */
const INSTALL_SCRIPT = `set -e
mkdir -m 777 ${RECORD_DIRECTORY}
program=$(readlink -f "$(command -v postgres)")
mv "$program" "$program.covey"
cat > "$program"
chmod 755 "$program"`;

/** The signal reaches all processes of the container except the first. It fails if there are none. */
const UNINSTALL_SCRIPT = `kill -9 -1 2> /dev/null
program=$(readlink -f "$(command -v postgres)")
mv "$program.covey" "$program"`;

/** The options and variables with which a service starts `postgres`. */
export interface ServerLaunch {
  flags: readonly string[];
  /** Entries of the form `NAME=value`. */
  environment: readonly string[];
  /** Set if the entrypoint has not reached the server. It consists of sentences, and quotes the output. */
  failure?: string;
}

interface EntrypointRun {
  attempt: RunInHelper;
  /** Runs a command as root, and throws if it fails. */
  runAsRoot(argv: readonly string[], options?: { input: string }): Promise<string>;
  definition: ServiceDefinition;
  image: ImageConfig;
  user: string;
  /** The value of `PGDATA`. */
  directory: string;
  signal: AbortSignal;
}

/**
 * Runs the service's entrypoint and command up to the start of the server, and returns how they start it.
 * An entrypoint may need the network or a secret, which a helper container does not have. The result then
 * has only the options and variables of the service, which are enough for most images.
 */
export async function runEntrypoint(run: EntrypointRun): Promise<ServerLaunch> {
  const { attempt, runAsRoot, definition, image, user, directory, signal } = run;
  const command = definition.command ?? (definition.entrypoint ? [] : image.command);
  // The official entrypoint passes a command that starts with an option to `postgres`.
  const flags = serverFlagsIn([...(definition.entrypoint ?? ['postgres']), ...command]);
  const environment = Object.entries({ ...definition.environment, PGDATA: directory }).flatMap(
    ([name, value]) => (value === null ? [] : [`${name}=${value}`]),
  );
  const argv = [...(definition.entrypoint ?? image.entrypoint), ...command].filter(
    // `entrypoint: ""` removes that of the image.
    (word, index) => index > 0 || word !== '',
  );
  const workdir = definition.working_dir || image.workdir || '/';

  await runAsRoot(['sh', '-c', INSTALL_SCRIPT], { input: RECORDER });
  const exited = attempt(argv, { user, environment, workdir, tailBytes: OUTPUT_BYTES });
  const finished = new AbortController();
  // A failure also stops the polling. `await exited` then throws it, after the real program is restored.
  const stopPolling = () => finished.abort();
  exited.then(stopPolling, stopPolling);
  const readRecord = async () => (await attempt(['cat', RECORD_PATH])).stdout || undefined;
  const until = AbortSignal.any([signal, finished.signal, timeoutSignal(ENTRYPOINT_TIMEOUT_MS)]);
  const record = (await pollFor(readRecord, { intervalMs: POLL_INTERVAL_MS }, until)) ?? (await readRecord());
  const hasExited = finished.signal.aborted;
  await runAsRoot(['sh', '-c', UNINSTALL_SCRIPT]);
  const { exitCode, stdout, stderr } = await exited;
  if (record !== undefined) {
    const [count, ...words] = record.split('\0').slice(0, -1);
    // covey finds `postgres` on the image's path.
    const { PATH: _, ...variables } = parseEnvironment(words.slice(Number(count)));
    return {
      // The first server that an entrypoint starts may be a temporary one, without the command's options.
      flags: [...flags, ...words.slice(0, Number(count))],
      environment: Object.entries(variables).map(([name, value]) => `${name}=${value}`),
    };
  }
  const outcome = hasExited
    ? `exited with status ${exitCode} before it started the server`
    : `did not start the server within ${ENTRYPOINT_TIMEOUT_MS / 1000} s`;
  const failure = `The entrypoint, which runs without a network in a conversion, ${outcome}.`;
  return { flags, environment, failure: withOutput(failure, stderr || stdout) };
}

/** Returns the options that follow the program `postgres` in a command. */
function serverFlagsIn(words: readonly string[]): string[] {
  const first = words.findIndex(
    (word, index) => word.startsWith('-') && posix.basename(words[index - 1] ?? '') === 'postgres',
  );
  return first < 0 ? [] : words.slice(first);
}

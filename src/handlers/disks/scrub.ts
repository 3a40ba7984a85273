import { mkdir, rm } from 'node:fs/promises';
import type { Engine } from '../../docker/engine.ts';
import { lastLines, runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { withOutput } from '../../lib/output-block.ts';

/**
 * Resumes or starts a scrub of /store at `$1` bytes per second. `resume` exits with 2 if there is
 * nothing to resume. The limit is set in sysfs, because loop devices and most I/O schedulers ignore
 * the idle priority. It also applies to `btrfs replace`, so the previous value is restored.
 */
const SCRUB_SCRIPT = `
uuid=$(btrfs scrub status /store | sed -n 's/^UUID: *//p')
restore=:
for limit in /run/sysfs/btrfs/"$uuid"/devinfo/*/scrub_speed_max; do
  previous=$(cat "$limit") && echo "$1" > "$limit" && restore="$restore; echo $previous > $limit" ||
    echo 'The rate of the scrub is not limited.'
done
trap "$restore" EXIT
trap 'btrfs scrub cancel /store; wait; exit 143' TERM
btrfs scrub resume -B -R -c 3 /store & wait $!
status=$?
[ $status = 2 ] || exit $status
btrfs scrub start -B -R -c 3 /store & wait $!
`;

/** The exit statuses after `docker stop`, `docker kill` and a power failure. */
const INTERRUPTED_STATUSES = [143, 137, 255];

export interface ScrubOptions {
  docker: Pick<Engine, 'container' | 'logs' | 'removeContainer'>;
  socket: string;
  /** The name of the scrub's container. */
  name: string;
  /** An image with btrfs-progs. */
  image: string;
  /** The volume store. Like `progressDirectory`, it must have the same path on the host. */
  root: string;
  progressDirectory: string;
  /** 0 means unlimited. */
  bytesPerSecond: number;
  /** Stores the result. The container is removed only afterwards, so that no result is lost. */
  onFinished(result: { damagedBlocks: number; wasLimited: boolean }): Promise<void>;
}

/**
 * Starts a scrub, resumes an interrupted one, or collects the result. Returns true once it has
 * finished. The scrub has its own container because a scrubbing process may ignore SIGKILL. In the
 * peer's container, it would prevent a restart of the peer for hours.
 */
export async function advanceScrub(options: ScrubOptions, signal: AbortSignal): Promise<boolean> {
  const { docker, name } = options;
  const container = await docker.container(name, { signal });
  if (container !== undefined) {
    const { id, state, exitCode } = container;
    if (state === 'running' || state === 'paused') return false;
    const output = state === 'exited' ? await docker.logs(id, { lines: 100, signal }) : '';
    const damaged = /^Status:\s+finished$.*uncorrectable_errors: (\d+)/ms.exec(output)?.[1];
    // btrfs exits with 3 if it has found errors that it cannot repair.
    const isFinished = damaged !== undefined && (exitCode === 0 || exitCode === 3);
    if (isFinished)
      await options.onFinished({
        damagedBlocks: Number(damaged),
        wasLimited: !output.includes('is not limited'),
      });
    await docker.removeContainer(id, { signal });
    if (isFinished) return true;
    if (state === 'exited' && !INTERRUPTED_STATUSES.includes(exitCode)) {
      // The next attempt starts at the beginning, in case the progress file is the cause.
      await rm(options.progressDirectory, { recursive: true, force: true });
      const cause = lastLines(output.replace(/^(\t|WARNING: .* throughput limit).*\n/gm, ''));
      throw new CoveyError('failed', withOutput(`btrfs scrub exited with ${exitCode}.`, cause));
    }
  }
  await startScrubContainer(options, signal);
  return false;
}

async function startScrubContainer(
  { socket, name, image, root, progressDirectory, bytesPerSecond }: ScrubOptions,
  signal: AbortSignal,
): Promise<void> {
  await mkdir(progressDirectory, { recursive: true });
  const args = [
    ...[
      'run',
      '--detach',
      '--name',
      name,
      '--pull',
      'never',
      '--network',
      'none',
      '--log-driver',
      'json-file',
    ],
    ...['--cap-add', 'SYS_ADMIN', '--security-opt', 'apparmor=unconfined'],
    // An image that Compose has built passes these labels on to its containers.
    ...['--label', 'com.docker.compose.project=', '--label', 'com.docker.compose.service='],
    ...['--mount', `type=bind,source=${root},target=/store`],
    ...['--mount', `type=bind,source=${progressDirectory},target=/var/lib/btrfs`],
    // At its usual path, some versions of btrfs-progs would overwrite the limit with their own.
    // The parent is mounted, because a node in a system container may have no /sys/fs/btrfs.
    ...['--mount', 'type=bind,source=/sys/fs,target=/run/sysfs'],
    ...['--entrypoint', 'sh', image, '-c', SCRUB_SCRIPT, 'scrub', `${bytesPerSecond}`],
  ];
  await runCommand('docker', args, { env: { DOCKER_HOST: `unix://${socket}` }, signal });
}

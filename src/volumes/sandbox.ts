import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { readInBatches } from '../lib/batch-stream.ts';
import { baseEnvironment } from '../lib/command.ts';
import { abortError, CoveyError } from '../lib/errors.ts';

/** The path of the volume in the sandbox. */
export const SANDBOX_VOLUME_PATH = '/data';

/** Enough to create files for any owner. Leaving the root directory needs SYS_CHROOT or SYS_ADMIN. */
const CAPABILITIES = '-all,+chown,+dac_override,+fowner,+fsetid,+setfcap';

/** rsync needs about 100 bytes per file, and the sender decides how many files there are. */
const MAX_MEMORY_KIB = 4 * 1024 * 1024;

/**
 * Builds a root directory with the volume and the peer's read-only programs. The shell remains
 * process 1, so that the command cannot detach itself from the signal that ends the namespace.
 */
const SETUP_SCRIPT = `set -e
volume=$1; access=$2; shift 2
root=/media
mount -t tmpfs -o size=64k,mode=755 sandbox $root
cd $root
mkdir usr dev .${SANDBOX_VOLUME_PATH}
ln -s usr/bin usr/sbin usr/lib usr/lib64 .
: > dev/null
mount --bind /dev/null dev/null
mount --bind -o ro,nosuid,nodev /usr usr
mount --bind -o $access,nosuid,nodev,noexec "$volume" .${SANDBOX_VOLUME_PATH}
mount -o remount,bind,ro $root
ulimit -v ${MAX_MEMORY_KIB}
chroot . setpriv --no-new-privs --inh-caps=-all --bounding-set=${CAPABILITIES} "$@"
exit $?`;

const NAMESPACES = ['--mount', '--net', '--pid', '--ipc', '--uts'];

const MAX_ERROR_CHARS = 64 * 1024;

export interface SandboxExit {
  exitCode: number | undefined;
  /** The end of the standard error. */
  errors: string;
}

/**
 * Runs a command that can write only to one volume, and has no network. It processes input from a
 * caller who may be a tenant. A container would do the same, but starts much more slowly.
 *
 * Yields the standard output, and returns when no process of the sandbox is left, also after an
 * error. Errors: those of `input`, `unavailable` if `unshare` is missing, and the signal's reason.
 */
export async function* runInVolumeSandbox(
  volumePath: string,
  argv: readonly string[],
  {
    input,
    signal,
    isReadOnly,
  }: { input: (finished: AbortSignal) => AsyncIterable<Buffer>; signal: AbortSignal; isReadOnly?: boolean },
): AsyncGenerator<Buffer, SandboxExit> {
  if (signal.aborted) throw abortError(signal, 'The transfer');
  const args = [
    ...NAMESPACES,
    '--fork',
    '--kill-child',
    'sh',
    '-c',
    SETUP_SCRIPT,
    'sh',
    volumePath,
    isReadOnly ? 'ro' : 'rw',
    ...argv,
  ];
  const child = spawn('unshare', args, { env: baseEnvironment });
  await once(child, 'spawn').catch((cause: unknown) => {
    throw new CoveyError('unavailable', 'Cannot run `unshare` on this node.', { cause });
  });
  const closed = once(child, 'close');
  const readErrors = collectTail(child.stderr);
  const stop = new AbortController();
  const stopSignal = AbortSignal.any([signal, stop.signal]);
  const kill = () => {
    child.kill('SIGKILL');
    child.stdout.destroy();
  };
  stopSignal.addEventListener('abort', kill, { once: true });
  if (stopSignal.aborted) kill();

  async function* checkedInput(): AsyncGenerator<Buffer> {
    try {
      yield* input(stopSignal);
    } catch (thrown) {
      stop.abort(thrown);
    }
  }
  // A failed write means that the command has exited, which its status reports.
  pipeline(checkedInput, child.stdin).catch(() => undefined);

  try {
    // A command that only reads sends the bulk of the data.
    yield* isReadOnly ? readInBatches(child.stdout) : child.stdout;
    const [exitCode] = await closed;
    stopSignal.throwIfAborted();
    return { exitCode: exitCode ?? undefined, errors: readErrors() };
  } catch (thrown) {
    throw stopSignal.aborted ? abortError(stopSignal, 'The transfer') : thrown;
  } finally {
    stop.abort();
    // Every process has the standard error open, so it closes only when the last one is gone.
    await closed;
  }
}

function collectTail(stream: Readable): () => string {
  let tail = '';
  stream.setEncoding('utf8').on('data', (text: string) => {
    tail = `${tail}${text}`.slice(-MAX_ERROR_CHARS);
  });
  return () => tail;
}

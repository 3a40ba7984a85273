import { readInBatches } from '../../../lib/batch-stream.ts';
import { lastLines } from '../../../lib/command.ts';
import { abortError, CoveyError } from '../../../lib/errors.ts';
import { withOutput } from '../../../lib/output-block.ts';
import type { RemoteHost, RemoteProcess } from '../remote.ts';

/** The outcome of a command on the old host. */
export interface RemoteExit {
  exitCode: number | undefined;
  errors: string;
}

const SSH_FAILURE_STATUS = 255;

/** Returns a process's output with backpressure. execa discards output that is not read at once. */
export function holdOutput(process: RemoteProcess): AsyncIterable<Buffer> {
  return readInBatches(process.stdout);
}

export async function waitForRemoteExit(process: RemoteProcess): Promise<RemoteExit> {
  const { exitCode, stderr } = await process;
  return { exitCode, errors: Buffer.from(stderr ?? []).toString('utf8') };
}

/** Returns true if SSH itself has failed or was killed, so that the command's status is unknown. */
export const isConnectionLost = ({ exitCode }: RemoteExit): boolean =>
  exitCode === undefined || exitCode === SSH_FAILURE_STATUS;

/** @param action completes "Cannot …", such as `read /srv/shop` */
export function remoteFailure(
  host: Pick<RemoteHost, 'name'>,
  action: string,
  exit: RemoteExit,
  signal: AbortSignal,
): CoveyError {
  if (signal.aborted) return abortError(signal, 'The import');
  const output = lastLines(exit.errors);
  if (!isConnectionLost(exit))
    return new CoveyError('failed', withOutput(`Cannot ${action} on ${host.name}.`, output));
  const message = `Cannot ${action}, because the SSH connection to ${host.name} was lost.`;
  return new CoveyError('unavailable', withOutput(message, output), {
    hint: 'Run the command again to resume the import.',
  });
}

import { connect } from 'node:net';
import { CoveyError } from '../../lib/errors.ts';
import { timeoutSignal } from '../../lib/timeout.ts';

/**
 * Sends one line to an HAProxy command socket and returns the response.
 * @param timeoutMs default: 5 s
 */
export type HaproxyCommand = (line: string, signal: AbortSignal, timeoutMs?: number) => Promise<string>;

/**
 * Returns a client for HAProxy's runtime API or master CLI on a unix socket.
 * @throws CoveyError `unavailable` if HAProxy does not respond
 */
export function createHaproxyCommand(path: string): HaproxyCommand {
  return (line, signal, timeoutMs = 5_000) =>
    new Promise((resolve, reject) => {
      const deadline = AbortSignal.any([signal, timeoutSignal(timeoutMs)]);
      const fail = (cause: unknown) =>
        reject(
          new CoveyError('unavailable', `HAProxy is not responding on ${path}.`, {
            cause,
            hint: 'Check that the container covey-haproxy is running on the node.',
          }),
        );
      if (deadline.aborted) return fail(deadline.reason);
      const socket = connect(path);
      const chunks: Buffer[] = [];
      const stop = () => socket.destroy(new Error('timed out waiting for a response'));
      deadline.addEventListener('abort', stop, { once: true });
      socket.on('data', (chunk: Buffer) => chunks.push(chunk));
      socket.on('error', fail);
      socket.on('close', () => deadline.removeEventListener('abort', stop));
      socket.on('end', () => resolve(Buffer.concat(chunks).toString('utf8').trim()));
      // Do not half-close after the command. HAProxy may treat that as a disconnect and drop the
      // response.
      socket.on('connect', () => socket.write(`${line}\n`));
    });
}

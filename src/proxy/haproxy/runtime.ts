import { connect } from 'node:net';
import { CoveyError } from '../../lib/errors.ts';

/**
 * A HAProxy command socket: one line in, text out.
 * @param within longest wait for the answer, in milliseconds. Default: 5 s
 */
export type Command = (line: string, signal: AbortSignal, within?: number) => Promise<string>;

/**
 * Speaks to HAProxy's runtime API, or to its master's, on a unix socket.
 * @throws CoveyError `unavailable` when nobody answers there
 */
export function commandSocket(path: string): Command {
  return (line, signal, within = 5_000) =>
    new Promise((resolve, reject) => {
      const bounded = AbortSignal.any([signal, AbortSignal.timeout(within)]);
      const fail = (cause: unknown) =>
        reject(
          new CoveyError('unavailable', `HAProxy is not responding on ${path}.`, {
            cause,
            hint: 'Check that the container covey-haproxy is running on the node.',
          }),
        );
      if (bounded.aborted) return fail(bounded.reason);
      const socket = connect(path);
      const chunks: Buffer[] = [];
      const stop = () => socket.destroy(new Error('timed out waiting for a response'));
      bounded.addEventListener('abort', stop, { once: true });
      socket.on('data', (chunk) => chunks.push(chunk));
      socket.on('error', fail);
      socket.on('close', () => bounded.removeEventListener('abort', stop));
      socket.on('end', () => resolve(Buffer.concat(chunks).toString('utf8').trim()));
      // No half-close after the command: HAProxy may take it for the end of the client and drop the
      // answer.
      socket.on('connect', () => socket.write(`${line}\n`));
    });
}

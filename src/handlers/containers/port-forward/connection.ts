import { CoveyError } from '../../../lib/errors.ts';
import type { ForwardTarget } from './target.ts';

/** An open TCP connection to a container. */
export interface ContainerConnection extends AsyncDisposable {
  /** The container's data, read on demand. It ends when the container closes its sending side. */
  output: AsyncIterable<Buffer>;
  /** Resolves once the connection can accept more data. Discards data that cannot be delivered. */
  write(bytes: Uint8Array): Promise<void>;
  /** Closes the sending side. */
  endInput(): void;
  /** Resolves once the container can no longer receive data, after the output has ended. */
  closed: Promise<void>;
}

export const notListeningError = ({ app, service, port }: ForwardTarget): CoveyError =>
  new CoveyError('refused', `Nothing listens on port ${port} in service ${service} of ${app}.`, {
    hint: 'Use the port on which the program listens inside its container, not a published port.',
  });

export const connectionLostError = ({ app, service, port }: ForwardTarget, cause: string): CoveyError =>
  new CoveyError(
    'failed',
    `The connection to port ${port} of service ${service} of ${app} failed: ${cause}.`,
  );

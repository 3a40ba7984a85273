import { CoveyError } from '../../lib/errors.ts';

const MAX_PORT = 65_535;

export interface ForwardSpec {
  /** 0 selects a free port. */
  localPort: number;
  service: string;
  port: number;
}

/**
 * Parses `[LOCAL:]SERVICE:PORT`. The local port defaults to the container's.
 * @throws CoveyError `invalid`
 */
export function parseForwardSpec(text: string): ForwardSpec {
  const [, local, service, remote] = /^(?:(\d+):)?([A-Za-z0-9._-]+):(\d+)$/.exec(text) ?? [];
  if (service === undefined) {
    throw new CoveyError('invalid', `${JSON.stringify(text)} is not a valid service and port.`, {
      hint: 'Use SERVICE:PORT, such as db:5432, or LOCAL_PORT:SERVICE:PORT. `--address` sets the local address.',
    });
  }
  const port = Number(remote);
  const localPort = Number(local ?? remote);
  if (port >= 1 && port <= MAX_PORT && localPort <= MAX_PORT) return { localPort, service, port };
  throw new CoveyError('invalid', `${text} contains an invalid port.`, {
    hint: `Use ports from 1 to ${MAX_PORT}. The local port 0 selects a free port.`,
  });
}

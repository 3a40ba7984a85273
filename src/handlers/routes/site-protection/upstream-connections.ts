// Caddy has no API that closes a WebSocket or a stream. It closes one if the connection to the app breaks.
import { listOutgoingConnections } from '../../../docker/connections.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import { withNetworkOf } from '../../../docker/helper-container.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { pollFor } from '../../../lib/retry.ts';

const POLL_INTERVAL_MS = 250;

/** The kernel limits the size of a filter. */
const CONNECTIONS_PER_COMMAND = 200;

export interface UpstreamConnectionDeps {
  engine: Engine;
  caddyContainer: string;
  /** A container whose image has `ss`. */
  peerContainer: string;
  /** Closes Caddy's idle connections to the containers. */
  closeIdle(containers: readonly Container[], signal: AbortSignal): Promise<void>;
  /** How long ordinary requests get to finish. */
  graceMs: number;
}

/**
 * Closes the connections that Caddy has to these containers now, and returns how many were still in use.
 * @param hostPorts the ports of those that are on the host network
 * @throws CoveyError `failed` if the kernel cannot close sockets
 */
export async function closeUpstreamConnections(
  { engine, caddyContainer, peerContainer, closeIdle, graceMs }: UpstreamConnectionDeps,
  { containers, hostPorts }: { containers: readonly Container[]; hostPorts: readonly number[] },
  signal: AbortSignal,
): Promise<number> {
  const caddy = await engine.container(caddyContainer, { signal });
  if (caddy?.state !== 'running') return 0;
  const addresses = containers.flatMap(({ networks }) => Object.values(networks));
  const gateways = (await engine.subnets({ signal })).map(({ gateway }) => gateway);
  async function list(): Promise<string[]> {
    const { stdout } = await engine.exec(caddyContainer, ['cat', '/proc/net/tcp'], { signal });
    return listOutgoingConnections(stdout)
      .filter(
        ({ remote }) =>
          addresses.includes(remote.address) ||
          (gateways.includes(remote.address) && hostPorts.includes(remote.port)),
      )
      .map(({ localPort, remote }) => `( sport = :${localPort} and dst ${remote.address}:${remote.port} )`);
  }
  const old = new Set(await list());
  let remaining = [...old];
  // A connection that becomes idle must not carry a new request when it is closed.
  async function closeFinished(): Promise<true | undefined> {
    // After a failure, the idle connections are closed with the others below.
    await closeIdle(containers, signal).catch(() => undefined);
    remaining = (await list()).filter((each) => old.has(each));
    return remaining.length === 0 || undefined;
  }
  if (
    old.size === 0 ||
    (await pollFor(closeFinished, { intervalMs: POLL_INTERVAL_MS, timeoutMs: graceMs }, signal))
  )
    return 0;
  await withNetworkOf(
    engine,
    { id: caddy.id, imageOf: peerContainer },
    async (run) => {
      for (let start = 0; start < remaining.length; start += CONNECTIONS_PER_COMMAND) {
        const filter = remaining.slice(start, start + CONNECTIONS_PER_COMMAND).join(' or ');
        const { exitCode, stderr } = await run(['ss', '--kill', '--tcp', '--numeric', filter]);
        // `ss` exits with status 0 if the kernel refuses.
        if (exitCode !== 0 || /not supported|not permitted/.test(stderr))
          throw new CoveyError('failed', `The kernel does not close Caddy's connections: ${stderr.trim()}`, {
            hint: 'Restart the app to close them.',
          });
      }
    },
    signal,
  );
  return remaining.length;
}

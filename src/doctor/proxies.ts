import { sleepOrThrow } from '../lib/sleep.ts';
import { type Check, checks, error, type Finding, ok, together } from './check.ts';

interface ContainerSource {
  container: string;
  /** Returns the container's Docker state, such as "running", or undefined if it does not exist. */
  state(signal: AbortSignal): Promise<string | undefined>;
}

/** Queries the node's HAProxy. Each call throws if HAProxy does not respond. */
export interface HaproxySource extends ContainerSource {
  node: string;
  /**
   * Returns the digest of the running configuration, and calls both the runtime API and the master
   * process. Undefined if the peer did not write that configuration.
   */
  live(signal: AbortSignal): Promise<string | undefined>;
  /**
   * Returns the digest that the file declares (`said`) and the digest of its content (`is`).
   * Undefined if the peer did not write the file.
   */
  disk(): Promise<{ said: string; is: string } | undefined>;
}

/** Queries the node's Caddy. Each call throws if Caddy does not respond. */
export interface CaddySource extends ContainerSource {
  admin(signal: AbortSignal): Promise<void>;
  version(signal: AbortSignal): Promise<string>;
  modules(signal: AbortSignal): Promise<readonly string[]>;
}

/** HAProxy connects to Caddy with the PROXY protocol. */
const PROXY_PROTOCOL = 'caddy.listeners.proxy_protocol';

/** The check retries, because a configuration may be in the process of being applied. */
const RETRY_DELAY_MS = 500;
const MAX_ATTEMPTS = 5;

export function haproxyChecks(source: HaproxySource): Check[] {
  return checks(restartHint(source), {
    haproxy: async (signal) => {
      const finding = judgeContainer(source.container, await source.state(signal));
      if (finding.state !== 'ok') return finding;
      await source.live(signal);
      return ok(`${finding.found}, and its runtime API and master process respond`);
    },
    'haproxy configuration': async (signal) => {
      for (let attempt = 1; ; attempt++) {
        const finding = judgeConfiguration(source, await source.disk(), await source.live(signal));
        // The file is written shortly before the worker loads it.
        if (finding.state === 'ok' || attempt === MAX_ATTEMPTS) return finding;
        await sleepOrThrow(RETRY_DELAY_MS, signal);
      }
    },
  });
}

export function caddyChecks(source: CaddySource): Check[] {
  return checks(restartHint(source), {
    caddy: async (signal) => {
      const finding = judgeContainer(source.container, await source.state(signal));
      if (finding.state !== 'ok') return finding;
      await source.admin(signal);
      return ok(`${finding.found}, and its admin API responds`);
    },
    'caddy version': async (signal) =>
      judgeModules(...(await Promise.all([source.version(signal), source.modules(signal)]))),
  });
}

const restartHint = ({ container }: ContainerSource) =>
  `Run \`docker restart ${container}\`. If that does not help, run \`docker logs --tail 20 ${container}\`.`;

export function judgeContainer(container: string, state: string | undefined): Finding {
  if (state === 'running') return ok(`${container} is running`);
  if (state === undefined)
    return error(
      `container ${container} does not exist`,
      "In covey's directory, run `docker compose up -d`.",
    );
  return error(
    `${container} is ${state}`,
    `Run \`docker start ${container}\`. If it exits again, run \`docker logs --tail 20 ${container}\`.`,
  );
}

export function judgeConfiguration(
  { node, container }: Pick<HaproxySource, 'node' | 'container'>,
  disk: { said: string; is: string } | undefined,
  live: string | undefined,
): Finding {
  const fix =
    `Run \`covey render --node ${node} --diff\` to see the differences, ` +
    'and `docker restart covey-peer` to apply the configuration again.';
  if (disk === undefined) return error('haproxy.cfg on disk was not written by the peer', fix);
  if (disk.said !== disk.is) return error('haproxy.cfg on disk was edited manually', fix);
  if (live === disk.said) return ok(`HAProxy runs the configuration on disk (${live})`);
  return error(
    live === undefined
      ? 'the running configuration was not written by the peer'
      : `HAProxy runs configuration ${live}, but ${disk.said} is on disk`,
    `Run \`docker restart ${container}\`. ${fix}`,
  );
}

export function judgeModules(version: string, modules: readonly string[]): Finding {
  if (modules.includes(PROXY_PROTOCOL)) return ok(`Caddy ${version} supports the PROXY protocol`);
  return error(
    `Caddy ${version || '(unknown version)'} does not support the PROXY protocol, so no site can be served`,
    "Upgrade to Caddy 2.7 or later: in covey's directory, " +
      'run `docker compose pull caddy && docker compose up -d caddy`.',
  );
}

export interface Listener {
  port: number;
  /** Identifies the socket in both the kernel's table and the file descriptors of a process. */
  inode: string;
}

export type Owner = 'haproxy' | 'peer';

export interface PortSource {
  expected: readonly { port: number; owner: Owner }[];
  haproxyContainer: string;
  listeners(): Promise<readonly Listener[]>;
  socketsOf(owner: Owner, signal: AbortSignal): Promise<ReadonlySet<string>>;
}

export function portChecks(source: PortSource): Check[] {
  return checks(`Run \`docker restart ${source.haproxyContainer}\`.`, {
    ports: async (signal) => {
      const [haproxy, peer] = await Promise.all([
        source.socketsOf('haproxy', signal),
        source.socketsOf('peer', signal),
      ]);
      return judgePorts(source, await source.listeners(), { haproxy, peer });
    },
  });
}

export function judgePorts(
  { expected, haproxyContainer }: Pick<PortSource, 'expected' | 'haproxyContainer'>,
  listeners: readonly Listener[],
  sockets: Record<Owner, ReadonlySet<string>>,
): Finding {
  const containers: Record<Owner, string> = { haproxy: haproxyContainer, peer: 'covey-peer' };
  return together(
    expected.map(({ port, owner }) => {
      const here = listeners.filter((one) => one.port === port);
      if (here.length === 0)
        return error(
          `${owner} is not listening on port ${port}`,
          `Run \`docker restart ${containers[owner]}\`.`,
        );
      if (here.every(({ inode }) => sockets[owner].has(inode))) return ok(`${port} ${owner}`);
      return error(
        `a program other than ${owner} is listening on port ${port}`,
        `Find the program with \`ss -ltnp 'sport = :${port}'\` and stop it. ` +
          `Then run \`docker restart ${containers[owner]}\`.`,
      );
    }),
  );
}

/**
 * Extracts the socket inodes from the link targets in `/proc/PID/fd`, which look like
 * `socket:[4711]`.
 */
export function parseSockets(links: string): Set<string> {
  return new Set([...links.matchAll(/socket:\[(\d+)\]/g)].map(([, inode = '']) => inode));
}

import {
  type Check,
  combineFindings,
  defineChecks,
  errorFinding,
  type Finding,
  okFinding,
} from '../../../lib/check.ts';
import { pollWithoutTimeout } from '../../../lib/retry.ts';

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
   * Returns the digest that the file declares (`declared`) and the digest of its content (`actual`).
   * Undefined if the peer did not write the file.
   */
  disk(): Promise<{ declared: string; actual: string } | undefined>;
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
  return defineChecks(restartHint(source), {
    haproxy: async (signal) => {
      const finding = checkProxyContainer(source.container, await source.state(signal));
      if (finding.state !== 'ok') return finding;
      await source.live(signal);
      return okFinding(`${finding.found}, and its runtime API and master process respond`);
    },
    'haproxy configuration': (signal) => {
      let attempts = 0;
      const check = async () => {
        const finding = checkHaproxyConfiguration(source, await source.disk(), await source.live(signal));
        // The file is written shortly before the worker loads it.
        return finding.state === 'ok' || ++attempts === MAX_ATTEMPTS ? finding : undefined;
      };
      return pollWithoutTimeout(check, RETRY_DELAY_MS, signal);
    },
  });
}

export function caddyChecks(source: CaddySource): Check[] {
  return defineChecks(restartHint(source), {
    caddy: async (signal) => {
      const finding = checkProxyContainer(source.container, await source.state(signal));
      if (finding.state !== 'ok') return finding;
      await source.admin(signal);
      return okFinding(`${finding.found}, and its admin API responds`);
    },
    'caddy version': async (signal) =>
      checkCaddyModules(...(await Promise.all([source.version(signal), source.modules(signal)]))),
  });
}

const restartHint = ({ container }: ContainerSource) =>
  `Run \`docker restart ${container}\`. If that does not help, run \`docker logs --tail 20 ${container}\`.`;

export function checkProxyContainer(container: string, state: string | undefined): Finding {
  if (state === 'running') return okFinding(`${container} is running`);
  if (state === undefined)
    return errorFinding(
      `container ${container} does not exist`,
      "In covey's directory, run `docker compose up -d`.",
    );
  return errorFinding(
    `${container} is ${state}`,
    `Run \`docker start ${container}\`. If it exits again, run \`docker logs --tail 20 ${container}\`.`,
  );
}

export function checkHaproxyConfiguration(
  { node, container }: Pick<HaproxySource, 'node' | 'container'>,
  disk: { declared: string; actual: string } | undefined,
  live: string | undefined,
): Finding {
  const fix =
    `Run \`covey debug render --node ${node} --diff\` to see the differences, ` +
    'and `docker restart covey-peer` to apply the configuration again.';
  if (disk === undefined) return errorFinding('haproxy.cfg on disk was not written by the peer', fix);
  if (disk.declared !== disk.actual) return errorFinding('haproxy.cfg on disk was edited manually', fix);
  if (live === disk.declared) return okFinding(`HAProxy runs the configuration on disk (${live})`);
  return errorFinding(
    live === undefined
      ? 'the running configuration was not written by the peer'
      : `HAProxy runs configuration ${live}, but ${disk.declared} is on disk`,
    `Run \`docker restart ${container}\`. ${fix}`,
  );
}

export function checkCaddyModules(version: string, modules: readonly string[]): Finding {
  if (modules.includes(PROXY_PROTOCOL)) return okFinding(`Caddy ${version} supports the PROXY protocol`);
  return errorFinding(
    `Caddy ${version || '(unknown version)'} does not support the PROXY protocol, so no site can be served`,
    "Upgrade to Caddy 2.7 or later: in covey's directory, " +
      'run `docker compose pull caddy && docker compose up -d caddy`.',
  );
}

export interface ListeningSocket {
  port: number;
  /** Identifies the socket in both the kernel's table and the file descriptors of a process. */
  inode: string;
}

export type PortOwner = 'haproxy' | 'peer';

export interface PortSource {
  expected: readonly { port: number; owner: PortOwner }[];
  haproxyContainer: string;
  listeners(): Promise<readonly ListeningSocket[]>;
  socketsOf(owner: PortOwner, signal: AbortSignal): Promise<ReadonlySet<string>>;
}

export function portChecks(source: PortSource): Check[] {
  return defineChecks(`Run \`docker restart ${source.haproxyContainer}\`.`, {
    ports: async (signal) => {
      const [haproxy, peer] = await Promise.all([
        source.socketsOf('haproxy', signal),
        source.socketsOf('peer', signal),
      ]);
      return checkPortOwners(source, await source.listeners(), { haproxy, peer });
    },
  });
}

export function checkPortOwners(
  { expected, haproxyContainer }: Pick<PortSource, 'expected' | 'haproxyContainer'>,
  listeners: readonly ListeningSocket[],
  sockets: Record<PortOwner, ReadonlySet<string>>,
): Finding {
  const containers: Record<PortOwner, string> = { haproxy: haproxyContainer, peer: 'covey-peer' };
  return combineFindings(
    expected.map(({ port, owner }) => {
      const here = listeners.filter((one) => one.port === port);
      if (here.length === 0)
        return errorFinding(
          `${owner} is not listening on port ${port}`,
          `Run \`docker restart ${containers[owner]}\`.`,
        );
      if (here.every(({ inode }) => sockets[owner].has(inode))) return okFinding(`${port} ${owner}`);
      return errorFinding(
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
export function parseSocketInodes(links: string): Set<string> {
  return new Set([...links.matchAll(/socket:\[(\d+)\]/g)].map(([, inode = '']) => inode));
}

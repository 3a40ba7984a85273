import { sleepOrThrow } from '../lib/sleep.ts';
import { type Check, checks, error, type Finding, ok, together } from './check.ts';

interface Contained {
  container: string;
  /** As Docker says, "running" for one; undefined where there is none. */
  state(signal: AbortSignal): Promise<string | undefined>;
}

/** HAProxy on the node. Each call throws where it does not answer. */
export interface HaproxySource extends Contained {
  node: string;
  /** The digest of what the worker runs, by runtime API and master; undefined: not the peer's. */
  live(signal: AbortSignal): Promise<string | undefined>;
  /** The digest that the file says, and that of its content; undefined: not the peer's file. */
  disk(): Promise<{ said: string; is: string } | undefined>;
}

/** Caddy on the node. Each call throws where it does not answer. */
export interface CaddySource extends Contained {
  admin(signal: AbortSignal): Promise<void>;
  version(signal: AbortSignal): Promise<string>;
  modules(signal: AbortSignal): Promise<readonly string[]>;
}

/** HAProxy brings visitors with the PROXY protocol. */
const PROXY_PROTOCOL = 'caddy.listeners.proxy_protocol';

/** Until a configuration that is just being applied is looked at again, in milliseconds. */
const AGAIN = 500;
const LOOKS = 5;

export function haproxyChecks(source: HaproxySource): Check[] {
  return checks(restart(source), {
    haproxy: async (signal) => {
      const finding = judgeContainer(source.container, await source.state(signal));
      if (finding.state !== 'ok') return finding;
      await source.live(signal);
      return ok(`${finding.found}, and its runtime API and master process respond`);
    },
    'haproxy configuration': async (signal) => {
      for (let looks = 1; ; looks++) {
        const finding = judgeConfiguration(source, await source.disk(), await source.live(signal));
        // The file is there a moment before the worker has it.
        if (finding.state === 'ok' || looks === LOOKS) return finding;
        await sleepOrThrow(AGAIN, signal);
      }
    },
  });
}

export function caddyChecks(source: CaddySource): Check[] {
  return checks(restart(source), {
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

const restart = ({ container }: Contained) =>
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
  const mend =
    `Run \`covey render --node ${node} --diff\` to see the differences, ` +
    'and `docker restart covey-peer` to apply the configuration again.';
  if (disk === undefined) return error('haproxy.cfg on disk was not written by the peer', mend);
  if (disk.said !== disk.is) return error('haproxy.cfg on disk was edited manually', mend);
  if (live === disk.said) return ok(`HAProxy runs the configuration on disk (${live})`);
  return error(
    live === undefined
      ? 'the running configuration was not written by the peer'
      : `HAProxy runs configuration ${live}, but ${disk.said} is on disk`,
    `Run \`docker restart ${container}\`. ${mend}`,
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
  /** By which the kernel's table and the file descriptors of a process name one socket. */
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

/** The inodes in what links of `/proc/PID/fd` point to, `socket:[4711]` a line. */
export function parseSockets(links: string): Set<string> {
  return new Set([...links.matchAll(/socket:\[(\d+)\]/g)].map(([, inode = '']) => inode));
}

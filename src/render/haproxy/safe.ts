import { CONSUL_GRPC_PORT, doorOf } from '../../lib/node-ports.ts';
import { serverAt } from './addresses.ts';
import { readBind } from './line.ts';
import { type Kind, readText } from './lines.ts';
import {
  backendName,
  bindsOf,
  frontendName,
  type HaproxyBackend,
  type HaproxyFrontend,
  type HaproxyOwner,
  type HaproxyPart,
  isBuiltIn,
} from './sections.ts';

interface Judged {
  /** With each text as `readText` writes it, or as it was where that is refused. */
  part: HaproxyPart;
  /** What is refused, each behind its path. */
  faults: string[];
}

/**
 * Judges what an app or a swarm key wants of the HAProxy that all apps of a node share.
 * @param isWhole all of its services: only then it is known which sections are its own
 */
export function judge(given: HaproxyPart, owner: HaproxyOwner, isWhole: boolean): Judged {
  const faults: string[] = [];
  const own = isWhole ? ownSections(given, owner) : undefined;
  /** Whoever listens there for visitors is the app itself. */
  const isBound = (port: number) => Object.values(given).some(({ frontend }) => bindsPort(frontend, port));

  const attempt = <T>(path: string, otherwise: T, work: () => T): T => {
    try {
      return work();
    } catch (thrown) {
      faults.push(`${path}: ${(thrown as Error).message}`);
      return otherwise;
    }
  };
  const read = (kind: Kind, path: string, text: string, server?: string): string => {
    const refer = (name: string) => {
      if (own === undefined || own.has(name)) return;
      const names = [...own].join(', ');
      faults.push(`${path}: refers to "${name}", which is not one of its own sections (${names})`);
    };
    return attempt(path, text, () => readText(kind, text, { owner, refer, server }));
  };
  const readAll = (kind: Kind, path: string, texts: readonly string[]): string[] =>
    texts.map((text, index) => read(kind, `${path}.${index}`, text));

  const readBackend = (key: string, index: number, backend: HaproxyBackend): HaproxyBackend => {
    const path = `${key}.backends.${index}`;
    const { use_backend_option: condition, server_option: server, options, ct, port, peer_port } = backend;
    const door = doorOf(peer_port ?? 0);
    // A rule of the shared frontends is there on the master too, at the ports for other nodes.
    const isShared = isBuiltIn(key) && [1080, 1443].includes(peer_port ?? 0);
    if (isWhole && door !== undefined && !isShared && !isBound(peer_port ?? 0))
      faults.push(`${path}.peer_port: port ${peer_port} is reserved on the node for ${door}`);
    // Which container it is shows once all services are joined.
    const at = `${ct ?? 'container'}:${port}`;
    attempt(`${path}.ct`, undefined, () => serverAt(at, owner, false));
    return {
      ...backend,
      ...(condition && { use_backend_option: read('condition', `${path}.use_backend_option`, condition) }),
      ...(server && { server_option: read('server', `${path}.server_option`, server, at) }),
      ...(options && { options: readAll('line', `${path}.options`, options) }),
    };
  };
  const part = Object.entries(given).map(([key, { frontend, backends }]) => {
    const { bind, options } = frontend ?? {};
    // A swarm key is exempt: a fault would stop it from being served.
    if (owner === 'app' && bindsPort(frontend, CONSUL_GRPC_PORT))
      faults.push(`${key}.frontend: port ${CONSUL_GRPC_PORT} is reserved on the node for Consul`);
    return [
      key,
      {
        // Nothing is made of what is said of a built-in one.
        ...(frontend && {
          frontend: isBuiltIn(key)
            ? frontend
            : {
                ...frontend,
                ...(bind && { bind: readAll('bind', `${key}.frontend.bind`, bind) }),
                ...(options && { options: readAll('line', `${key}.frontend.options`, options) }),
              },
        }),
        backends: backends.map((backend, index) => readBackend(key, index, backend)),
      },
    ] as const;
  });
  return { part: Object.fromEntries(part), faults };
}

function bindsPort(frontend: Partial<HaproxyFrontend> | undefined, port: number): boolean {
  return bindsOf(frontend ?? {})
    .map(readBind)
    .some((all) => typeof all !== 'string' && all.some(([first, last]) => first <= port && port <= last));
}

/** The names of its frontends and backends as they stand in haproxy.cfg. */
function ownSections(given: HaproxyPart, owner: HaproxyOwner): Set<string> {
  const isSwarm = owner === 'swarm';
  return new Set(
    Object.entries(given).flatMap(([key, { backends }]) => [
      ...(isBuiltIn(key) ? [] : [frontendName(key, isSwarm)]),
      ...backends.map((backend) => backendName(key, backend, isSwarm)),
    ]),
  );
}

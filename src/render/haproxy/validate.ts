import { CONSUL_GRPC_PORT, reservedPortOwner } from '../../lib/node-ports.ts';
import { assertServerAddress } from './addresses.ts';
import { type HaproxyTextKind, normalizeHaproxyText } from './allowlist.ts';
import { parseBindPorts } from './line.ts';
import {
  backendName,
  frontendBinds,
  frontendName,
  type HaproxyBackend,
  type HaproxyFrontend,
  type HaproxyOwner,
  isBuiltInFrontend,
  type ServiceHaproxy,
} from './sections.ts';

interface ValidationResult {
  /** The part with each text normalized by `normalizeHaproxyText`. Rejected texts are unchanged. */
  part: ServiceHaproxy;
  /** The violations, each prefixed with its path. */
  faults: string[];
}

/**
 * Validates the HAPROXY configuration of an app or swarm key for the HAProxy that all apps of a
 * node share.
 * @param isMerged whether `input` includes all services. Only then are the owner's sections known.
 */
export function validateHaproxyPart(
  input: ServiceHaproxy,
  owner: HaproxyOwner,
  isMerged: boolean,
): ValidationResult {
  const faults: string[] = [];
  const ownNames = isMerged ? ownSections(input, owner) : undefined;
  /** Returns whether the app itself listens on the port, which then cannot belong to the node. */
  const isBound = (port: number) => Object.values(input).some(({ frontend }) => bindsPort(frontend, port));

  const attempt = <T>(path: string, fallback: T, work: () => T): T => {
    try {
      return work();
    } catch (thrown) {
      faults.push(`${path}: ${(thrown as Error).message}`);
      return fallback;
    }
  };
  const read = (kind: HaproxyTextKind, path: string, text: string, server?: string): string => {
    const refer = (name: string) => {
      if (ownNames === undefined || ownNames.has(name)) return;
      const names = [...ownNames].join(', ');
      faults.push(`${path}: refers to "${name}", which is not one of its own sections (${names})`);
    };
    return attempt(path, text, () => normalizeHaproxyText(kind, text, { owner, refer, server }));
  };
  const readAll = (kind: HaproxyTextKind, path: string, texts: readonly string[]): string[] =>
    texts.map((text, index) => read(kind, `${path}.${index}`, text));

  const readBackend = (key: string, index: number, backend: HaproxyBackend): HaproxyBackend => {
    const path = `${key}.backends.${index}`;
    const { use_backend_option: condition, server_option: server, options, ct, port, peer_port } = backend;
    const reservedFor = reservedPortOwner(peer_port ?? 0);
    // A rule in a shared frontend also exists on the master, where it applies to the ports for
    // other nodes.
    const isShared = isBuiltInFrontend(key) && [1080, 1443].includes(peer_port ?? 0);
    if (isMerged && reservedFor !== undefined && !isShared && !isBound(peer_port ?? 0))
      faults.push(`${path}.peer_port: port ${peer_port} is reserved on the node for ${reservedFor}`);
    // The container's name is only known after the services are merged.
    const address = `${ct ?? 'container'}:${port}`;
    attempt(`${path}.ct`, undefined, () => assertServerAddress(address, owner, false));
    return {
      ...backend,
      ...(condition && { use_backend_option: read('condition', `${path}.use_backend_option`, condition) }),
      ...(server && { server_option: read('server', `${path}.server_option`, server, address) }),
      ...(options && { options: readAll('line', `${path}.options`, options) }),
    };
  };
  const part = Object.entries(input).map(([key, { frontend, backends }]) => {
    const { bind, options } = frontend ?? {};
    // A swarm key is exempt: a violation would stop it from being served.
    if (owner === 'app' && bindsPort(frontend, CONSUL_GRPC_PORT))
      faults.push(`${key}.frontend: port ${CONSUL_GRPC_PORT} is reserved on the node for Consul`);
    return [
      key,
      {
        // The settings of a built-in frontend are ignored, so they need no validation.
        ...(frontend && {
          frontend: isBuiltInFrontend(key)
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
  return frontendBinds(frontend ?? {})
    .map(parseBindPorts)
    .some(
      (ranges) => typeof ranges !== 'string' && ranges.some(([first, last]) => first <= port && port <= last),
    );
}

/** Returns the names of the owner's frontends and backends as they appear in haproxy.cfg. */
function ownSections(input: ServiceHaproxy, owner: HaproxyOwner): Set<string> {
  const isSwarm = owner === 'swarm';
  return new Set(
    Object.entries(input).flatMap(([key, { backends }]) => [
      ...(isBuiltInFrontend(key) ? [] : [frontendName(key, isSwarm)]),
      ...backends.map((backend) => backendName(key, backend, isSwarm)),
    ]),
  );
}

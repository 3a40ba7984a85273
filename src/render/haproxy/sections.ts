import { CoveyError } from '../../lib/errors.ts';

/**
 * One way from a frontend to a container (§5). Keys are those of the readme, and of the KV record.
 */
export interface HaproxyBackend {
  /** Defaults to `ct`. */
  readonly name?: string;
  /** What stands behind `use_backend NAME`, such as `if { hdr(host) -i a.example.com }`. */
  readonly use_backend_option?: string;
  /** Where the container listens. */
  readonly port: number;
  /** Where HAProxy listens on the master, for the other nodes. Always there but in swarm keys. */
  readonly peer_port?: number;
  /** What stands at the end of the server line. */
  readonly server_option?: string;
  /** Further lines of the backend. */
  readonly options?: readonly string[];
  /** Name of the container or swarm service. In an app it is filled in by `mergeHaproxy`. */
  readonly ct?: string;
}

export interface HaproxyFrontend {
  readonly mode: 'tcp' | 'http';
  /** Arguments of `bind` lines, such as `*:2222`. */
  readonly bind: readonly string[];
  readonly options?: readonly string[];
}

export interface HaproxyEntry {
  /** Undefined for the keys `http-in` and `https-in`, whose frontends are built in. */
  readonly frontend?: HaproxyFrontend;
  readonly backends: readonly HaproxyBackend[];
}

/** The `haproxy` object of a record: by name of the frontend, in the order of the file. */
export type HaproxyDefinition = Readonly<Record<string, HaproxyEntry>>;

/**
 * What one service says: a frontend that another service of the app declares may be left out or
 * given in part.
 */
export type HaproxyPart = Readonly<
  Record<string, { frontend?: Partial<HaproxyFrontend>; backends: readonly HaproxyBackend[] }>
>;

/** Who declares it: a service of an app, or a `swarm/…` key (where `peer_port` is of no use). */
export type HaproxyOwner = 'app' | 'swarm';

/** The built-in frontends, which an app may only add rules to. */
export function isBuiltIn(key: string): key is 'http-in' | 'https-in' {
  return key === 'http-in' || key === 'https-in';
}

/** Arguments of all `bind` lines, also of those among its options. */
export function bindsOf({ bind = [], options = [] }: Partial<HaproxyFrontend>): string[] {
  return [...bind, ...options.flatMap((option) => /^\s*bind\s+(.*)$/.exec(option)?.[1] ?? [])];
}

/** `front-<name>`, or `swarm-front-<name>`. */
export function frontendName(key: string, swarm: boolean): string {
  return `${swarm ? 'swarm-' : ''}front-${key}`;
}

/**
 * `http-<name>`, `https-<name>` or `backend-<name>`; of swarm keys `http-swarm-<name>`, …,
 * `swarm-backend-<name>`.
 */
export function backendName(key: string, { name, ct }: HaproxyBackend, swarm: boolean): string {
  const own = name ?? ct;
  if (own === undefined)
    throw new CoveyError('invalid', `HAPROXY ${key}: a backend needs either "name" or "ct"`);
  if (isBuiltIn(key)) return `${key === 'http-in' ? 'http-' : 'https-'}${swarm ? 'swarm-' : ''}${own}`;
  return `${swarm ? 'swarm-' : ''}backend-${own}`;
}

import { CoveyError } from '../../lib/errors.ts';

/** A route from a frontend to a container. The keys are those of HAPROXY and of the record. */
export interface HaproxyBackend {
  /** Defaults to `ct`. */
  readonly name?: string;
  /** The text after `use_backend NAME`, such as `if { hdr(host) -i a.example.com }`. */
  readonly use_backend_option?: string;
  /** The port on which the container listens. */
  readonly port: number;
  /**
   * The port on which the master's HAProxy listens for other nodes. Required, except in swarm keys.
   */
  readonly peer_port?: number;
  /** The text at the end of the server line. */
  readonly server_option?: string;
  /** Additional lines of the backend. */
  readonly options?: readonly string[];
  /** The name of the container or swarm service. For an app, `mergeHaproxy` sets it. */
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

/** The `haproxy` object of a record, by frontend name, in file order. */
export type HaproxyDefinition = Readonly<Record<string, HaproxyEntry>>;

/**
 * The HAPROXY of one service. It can omit all or part of a frontend that another service declares.
 */
export type ServiceHaproxy = Readonly<
  Record<string, { frontend?: Partial<HaproxyFrontend>; backends: readonly HaproxyBackend[] }>
>;

/**
 * The source of a definition: a service of an app, or a `swarm/…` key, which does not use
 * `peer_port`.
 */
export type HaproxyOwner = 'app' | 'swarm';

/** Returns whether a key names a built-in frontend, to which an app can only add rules. */
export function isBuiltInFrontend(key: string): key is 'http-in' | 'https-in' {
  return key === 'http-in' || key === 'https-in';
}

/** Whether an app's HAPROXY opens ports of its own, besides rules for the ports of sites. */
export function hasOwnPorts(haproxy: Readonly<Record<string, unknown>>): boolean {
  return Object.keys(haproxy).some((key) => !isBuiltInFrontend(key));
}

/** Returns the arguments of all `bind` lines of a frontend, including those in its options. */
export function frontendBinds({ bind = [], options = [] }: Partial<HaproxyFrontend>): string[] {
  return [...bind, ...options.flatMap((option) => /^\s*bind\s+(.*)$/.exec(option)?.[1] ?? [])];
}

/** Returns the words of a backend's `default-server` lines and of its `server_option`. */
export function serverOptionWords({ server_option = '', options = [] }: HaproxyBackend): string[] {
  const defaults = options.flatMap((line) => /^\s*default-server\s(.*)$/.exec(line)?.[1] ?? []);
  return [...defaults, server_option].join(' ').match(/\S+/g) ?? [];
}

/** Returns the name of the frontend that leads to one of covey's backends. HAProxy 3.3 rejects equal names. */
export const frontendFor = (backend: string): string => `${backend}-in`;

/** Returns `front-<name>`, or `swarm-front-<name>` for a swarm key. */
export function frontendName(key: string, swarm: boolean): string {
  return `${swarm ? 'swarm-' : ''}front-${key}`;
}

/**
 * Returns `http-<name>`, `https-<name>` or `backend-<name>`. For a swarm key, returns
 * `http-swarm-<name>`, `https-swarm-<name>` or `swarm-backend-<name>`.
 */
export function backendName(key: string, { name, ct }: HaproxyBackend, swarm: boolean): string {
  const baseName = name ?? ct;
  if (baseName === undefined)
    throw new CoveyError('invalid', `HAPROXY ${key}: a backend needs either "name" or "ct"`);
  if (!isBuiltInFrontend(key)) return `${swarm ? 'swarm-' : ''}backend-${baseName}`;
  const backend = `${key === 'http-in' ? 'http-' : 'https-'}${swarm ? 'swarm-' : ''}${baseName}`;
  // A backend that is called `in` would have the name of its frontend.
  return backend === key ? `${backend}:backend` : backend;
}

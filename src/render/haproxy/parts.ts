import { isIP } from 'node:net';
import { CoveyError } from '../../lib/errors.ts';
import { bindsForIPv6, toleratingMissingAddress } from './binds.ts';
import type { SourceLines } from './published-ports.ts';
import {
  backendName,
  frontendBinds,
  frontendName,
  type HaproxyBackend,
  type HaproxyDefinition,
  type HaproxyFrontend,
  isBuiltInFrontend,
} from './sections.ts';
import { sessionShutdownLinesFor } from './session-shutdown.ts';
import { withoutTlvConditions } from './tlv.ts';

/** A definition and the details of its owner that determine name prefixes and server lines. */
export interface HaproxyPartOwner {
  readonly definition: HaproxyDefinition;
  /** Whether the owner is a swarm key, whose section names get a prefix. */
  readonly swarm: boolean;
  /** The server's name: the master node, or `swarm_service`. */
  readonly server: string;
  /** Whether the rendered node accepts clients over IPv6. */
  readonly ipv6: boolean;
  /** Returns the `host:port` of a backend, as seen from the rendered node. */
  readonly target: (backend: HaproxyBackend) => string;
  /** Returns the number of containers behind the target. Default: one. */
  readonly replicas?: (backend: HaproxyBackend) => number;
  /**
   * Returns the name and `host:port` of each node that runs the backend. If empty, `target` is
   * used.
   */
  readonly nodeTargets?: (backend: HaproxyBackend) => readonly (readonly [name: string, target: string])[];
  /** Returns the lines that set the source address of a backend's connections. Default: none. */
  readonly source?: (key: string, backend: HaproxyBackend) => SourceLines | undefined;
  /** Returns the lines that replace a server line to encrypt its traffic. Default: that line. */
  readonly tunnel?: (server: {
    key: string;
    backend: HaproxyBackend;
    mode: string;
    line: string;
  }) => string[];
  /**
   * Returns the sections that replace a backend of one of the app's own frontends. Default: the
   * plain backend.
   */
  readonly port?: (backend: PortBackend) => readonly HaproxySection[];
}

/** A backend of an app's own frontend. */
export interface PortBackend {
  readonly name: string;
  readonly mode: string;
  /** covey's lines for connecting to a server and for its failure. `options` come later and override them. */
  readonly choice: readonly string[];
  /** The lines before the server lines. */
  readonly options: readonly string[];
  /** The server lines. */
  readonly servers: readonly string[];
}

/**
 * The contribution of one app or swarm key to haproxy.cfg. Each string is a complete line or
 * section.
 */
export interface HaproxyParts {
  readonly httpRules: readonly string[];
  readonly httpsRules: readonly string[];
  /** The backends for encrypted traffic from other nodes. Several apps may have the same one. */
  readonly channels?: HaproxyParts['sections'];
  /** The sections in order: each frontend, followed by its backends. */
  readonly sections: readonly {
    readonly kind: 'frontend' | 'backend';
    readonly name: string;
    readonly text: string;
  }[];
}

export type HaproxySection = HaproxyParts['sections'][number];

/**
 * Renders the rules and sections of a definition.
 * @throws CoveyError `invalid` if two different backends have the same name
 */
export function renderHaproxyParts(owner: HaproxyPartOwner): HaproxyParts {
  const sections = new Map<string, HaproxySection>();
  const add = (section: HaproxySection) => {
    const key = `${section.kind} ${section.name}`;
    const existing = sections.get(key);
    if (existing !== undefined && existing.text !== section.text) {
      throw new CoveyError(
        'invalid',
        `HAPROXY ${section.name}: two different backends of this app have this name`,
      );
    }
    sections.set(key, section);
  };
  const rules = { 'http-in': [] as string[], 'https-in': [] as string[] };
  const binds = Object.values(owner.definition).flatMap(({ frontend }) =>
    frontend ? frontendBinds(frontend) : [],
  );
  for (const [key, { frontend, backends }] of Object.entries(owner.definition)) {
    const names = backends.map((backend) => backendName(key, backend, owner.swarm));
    const useBackendLines = backends.map((backend, index) =>
      join('use_backend', names[index], backend.use_backend_option),
    );
    if (isBuiltInFrontend(key)) rules[key].push(...useBackendLines);
    else if (frontend !== undefined)
      add(
        frontendSection(
          frontendName(key, owner.swarm),
          frontend,
          useBackendLines,
          owner.ipv6 ? binds : undefined,
        ),
      );
    backends.forEach((backend, index) => {
      const mode = modeOf(key, frontend);
      const source = owner.source?.(key, backend);
      const servers = serversOf(backend, owner, isBuiltInFrontend(key)).map((line) =>
        join(line, source?.serverOption),
      );
      const port: PortBackend = {
        name: names[index] ?? '',
        mode,
        choice: [
          ...sessionShutdownLinesFor(mode, [...(backend.options ?? []), ...servers]),
          ...(servers.length > 1 ? MULTI_SERVER_LINES : []),
          ...(source?.rules ?? []),
        ],
        options: [...(mode === 'http' ? [ABORT_ON_CLOSE_OPTION] : []), ...(backend.options ?? [])],
        servers: servers.flatMap((line) => owner.tunnel?.({ key, backend, mode, line }) ?? line),
      };
      const held = isBuiltInFrontend(key) ? undefined : owner.port?.(port);
      for (const each of held ?? [backendSection(port)]) add(each);
    });
  }
  return { httpRules: rules['http-in'], httpsRules: rules['https-in'], sections: [...sections.values()] };
}

/**
 * Any of several containers can stop at any moment, so a failed connection is retried on another
 * one. If none listens yet, HAProxy must pause between attempts, as it does for a single server.
 * With `roundrobin` it never pauses. These lines therefore hash a variable that is never set, which
 * still rotates the servers, and try each container twice, one second apart.
 */
const MULTI_SERVER_LINES = [
  'balance hash var(txn.none)',
  'option redispatch 2',
  'retries 5',
  'timeout connect 1s',
];

/**
 * Servers are added in groups of this size, so that one more container rarely changes the
 * configuration.
 */
const SERVER_GROUP_SIZE = 4;

/**
 * Returns a server line for each container. All lines use the same DNS name, which the peer
 * resolves to the containers that can accept requests. HAProxy assigns a different address to each
 * server and disables the servers that get none.
 */
function serversOf(backend: HaproxyBackend, owner: HaproxyPartOwner, isChecked: boolean): string[] {
  const { server_option: option = '' } = backend;
  const nodeTargets = owner.nodeTargets?.(backend) ?? [];
  if (nodeTargets.length > 0)
    return nodeTargets.map((nodeTarget) =>
      join('server', ...nodeTarget, option, isChecked ? 'check inter 3s' : undefined),
    );
  const replicas = owner.replicas?.(backend) ?? 1;
  // Use a single server if IDs are set, which must be unique, or a cookie, which must lead back to
  // the same container.
  const isSingleServer = replicas < 2 || /(^|\s)(id|guid|cookie)\s/.test(option);
  const checks = isChecked ? 'resolvers dns check inter 3s' : undefined;
  return Array.from(
    { length: isSingleServer ? 1 : Math.ceil(replicas / SERVER_GROUP_SIZE) * SERVER_GROUP_SIZE },
    (_, index) => {
      const name = index === 0 ? owner.server : `${owner.server}:${index + 1}`;
      return join('server', name, owner.target(backend), option, checks);
    },
  );
}

function modeOf(key: string, frontend: HaproxyFrontend | undefined): string {
  if (isBuiltInFrontend(key)) return key === 'http-in' ? 'http' : 'tcp';
  return frontend?.mode ?? 'tcp';
}

/**
 * Renders one of an app's own frontends.
 * @param all the `bind` arguments of all the app's frontends, or undefined if the host has no IPv6
 */
function frontendSection(
  name: string,
  frontend: HaproxyFrontend,
  rules: readonly string[],
  all: readonly string[] | undefined,
): HaproxySection {
  const { mode, bind, options } = frontend;
  const binds = [...bind, ...(all ? bindsForIPv6(frontendBinds(frontend), all) : [])];
  const lines = [`mode ${mode}`, ...(options ?? []), ...binds.map((address) => `bind ${address}`), ...rules];
  return {
    kind: 'frontend',
    name,
    text: formatHaproxySection(`frontend ${name}`, lines.map(toleratingMissingAddress)),
  };
}

function backendSection({ name, mode, choice, options, servers }: PortBackend): HaproxySection {
  const text = formatHaproxySection(`backend ${name}`, [`mode ${mode}`, ...choice, ...options, ...servers]);
  return { kind: 'backend', name, text };
}

/**
 * Used in every HTTP backend, so that the app notices a client's disconnect as it does over HTTPS.
 * Otherwise HAProxy ignores the disconnect until the app responds, and a hanging request occupies
 * its connection until HAProxy's maximum timeout.
 */
export const ABORT_ON_CLOSE_OPTION = 'option abortonclose';

/** No limit in practice: HAProxy's global connection limit is lower. */
export const UNLIMITED_MAXCONN = 'maxconn 1000000';

/** Returns a section's text. All lines pass through here, both covey's and those of apps. */
export function formatHaproxySection(head: string, lines: readonly string[]): string {
  const safe = withoutTlvConditions(head.startsWith('frontend '), lines);
  return [head, ...safe.map((line) => `    ${line.trim()}`)].map((line) => `${line}\n`).join('');
}

function join(...words: readonly (string | undefined)[]): string {
  return words
    .map((item) => item?.trim())
    .filter((item) => item !== undefined && item !== '')
    .join(' ');
}

/** Formats an IP address for use before a port, with brackets for IPv6. */
export function formatHaproxyHost(address: string, owner: string): string {
  const version = isIP(address);
  if (version === 0)
    throw new CoveyError('invalid', `The address "${address}" of ${owner} is not a valid IP address.`);
  return version === 6 ? `[${address}]` : address;
}

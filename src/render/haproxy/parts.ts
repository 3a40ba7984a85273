import { isIP } from 'node:net';
import { CoveyError } from '../../lib/errors.ts';
import { bindsForIPv6, toleratingMissingAddress } from './binds.ts';
import {
  backendName,
  bindsOf,
  frontendName,
  type HaproxyBackend,
  type HaproxyDefinition,
  type HaproxyFrontend,
  isBuiltIn,
} from './sections.ts';
import { withoutTlvConditions } from './tlv.ts';

/** Whose definition it is: that decides prefixes and server lines. */
export interface PartOwner {
  readonly definition: HaproxyDefinition;
  /** Name prefix of what a swarm key brings. */
  readonly swarm: boolean;
  /** The server's name: the master node, or `swarm_service`. */
  readonly server: string;
  /** Whether the node that is rendered takes visitors by IPv6. */
  readonly ipv6: boolean;
  /** `host:port` of a backend, as seen from the node that is rendered. */
  readonly target: (backend: HaproxyBackend) => string;
  /** How many containers there are behind that. Default: one */
  readonly replicas?: (backend: HaproxyBackend) => number;
  /** Name and `host:port` of each node that has it; none: `target` says where it is. */
  readonly places?: (backend: HaproxyBackend) => readonly (readonly [name: string, target: string])[];
  /** What stands for a backend of a frontend of its own. Undefined: the backend. */
  readonly port?: (backend: PortBackend) => readonly Section[];
}

/** A backend of an app's own frontend. */
export interface PortBackend {
  readonly name: string;
  readonly mode: string;
  /** How one of several servers is chosen; its `options` come later, and count. */
  readonly choice: readonly string[];
  /** Its lines before the servers'. */
  readonly options: readonly string[];
  /** The servers' lines. */
  readonly servers: readonly string[];
}

/** What one owner adds to haproxy.cfg; each string is one whole line or section. */
export interface HaproxyParts {
  readonly httpRules: readonly string[];
  readonly httpsRules: readonly string[];
  /** Sections in order: each frontend with its backends behind it. */
  readonly sections: readonly {
    readonly kind: 'frontend' | 'backend';
    readonly name: string;
    readonly text: string;
  }[];
}

export type Section = HaproxyParts['sections'][number];

/**
 * Renders a definition as §5 says, to the letter.
 * @throws CoveyError `invalid` if one backend name would stand for two different things
 */
export function renderParts(owner: PartOwner): HaproxyParts {
  const sections = new Map<string, Section>();
  const add = (section: Section) => {
    const key = `${section.kind} ${section.name}`;
    const before = sections.get(key);
    if (before !== undefined && before.text !== section.text) {
      throw new CoveyError(
        'invalid',
        `HAPROXY ${section.name}: two different backends of this app have this name`,
      );
    }
    sections.set(key, section);
  };
  const rules = { 'http-in': [] as string[], 'https-in': [] as string[] };
  const binds = Object.values(owner.definition).flatMap(({ frontend }) =>
    frontend ? bindsOf(frontend) : [],
  );
  for (const [key, { frontend, backends }] of Object.entries(owner.definition)) {
    const names = backends.map((backend) => backendName(key, backend, owner.swarm));
    const used = backends.map((backend, index) =>
      join('use_backend', names[index], backend.use_backend_option),
    );
    if (isBuiltIn(key)) rules[key].push(...used);
    else if (frontend !== undefined)
      add(frontendSection(frontendName(key, owner.swarm), frontend, used, owner.ipv6 ? binds : undefined));
    backends.forEach((backend, index) => {
      const mode = modeOf(key, frontend);
      const servers = serversOf(backend, owner, isBuiltIn(key));
      const port: PortBackend = {
        name: names[index] ?? '',
        mode,
        choice: servers.length > 1 ? AMONG_SEVERAL : [],
        options: [...(mode === 'http' ? [GIVES_UP] : []), ...(backend.options ?? [])],
        servers,
      };
      const held = isBuiltIn(key) ? undefined : owner.port?.(port);
      for (const each of held ?? [backendSection(port)]) add(each);
    });
  }
  return { httpRules: rules['http-in'], httpsRules: rules['https-in'], sections: [...sections.values()] };
}

/**
 * One of several containers may go at any moment: who finds it gone is sent to another one. Or none
 * listens yet: then HAProxy has to wait between its tries, as it does for one alone, and where it
 * balances by turns it never does. So it balances by something that is never there, for which it
 * takes turns all the same, and tries each container twice, a second apart.
 */
const AMONG_SEVERAL = [
  'balance hash var(txn.none)',
  'option redispatch 2',
  'retries 5',
  'timeout connect 1s',
];

/** Servers come in so many: one container more is not always another configuration. */
const STEP = 4;

/**
 * A line for each container. They have one name, of which the peer tells the addresses of those
 * that can answer: HAProxy gives each server another one, and takes out who is left without.
 */
function serversOf(backend: HaproxyBackend, owner: PartOwner, isChecked: boolean): string[] {
  const { server_option: option = '' } = backend;
  const places = owner.places?.(backend) ?? [];
  if (places.length > 0)
    return places.map((place) => join('server', ...place, option, isChecked ? 'check inter 3s' : undefined));
  const replicas = owner.replicas?.(backend) ?? 1;
  // No two servers have one id, and a cookie has to lead back to the same container.
  const isAlone = replicas < 2 || /(^|\s)(id|guid|cookie)\s/.test(option);
  const checks = isChecked ? 'resolvers dns check inter 3s' : undefined;
  return Array.from({ length: isAlone ? 1 : Math.ceil(replicas / STEP) * STEP }, (_, index) => {
    const name = index === 0 ? owner.server : `${owner.server}:${index + 1}`;
    return join('server', name, owner.target(backend), option, checks);
  });
}

function modeOf(key: string, frontend: HaproxyFrontend | undefined): string {
  if (isBuiltIn(key)) return key === 'http-in' ? 'http' : 'tcp';
  return frontend?.mode ?? 'tcp';
}

/** @param all `bindsOf` all frontends of the app; undefined: the host has no IPv6 */
function frontendSection(
  name: string,
  frontend: HaproxyFrontend,
  rules: readonly string[],
  all: readonly string[] | undefined,
): Section {
  const { mode, bind, options } = frontend;
  const binds = [...bind, ...(all ? bindsForIPv6(bindsOf(frontend), all) : [])];
  const lines = [`mode ${mode}`, ...(options ?? []), ...binds.map((address) => `bind ${address}`), ...rules];
  return { kind: 'frontend', name, text: section(`frontend ${name}`, lines.map(toleratingMissingAddress)) };
}

function backendSection({ name, mode, choice, options, servers }: PortBackend): Section {
  const text = section(`backend ${name}`, [`mode ${mode}`, ...choice, ...options, ...servers]);
  return { kind: 'backend', name, text };
}

/**
 * In each backend for HTTP: who gives up is gone for the app too, as he is over HTTPS. Else HAProxy
 * does not look after him until the app says something, and what hangs keeps its place for as long
 * as HAProxy can wait.
 */
export const GIVES_UP = 'option abortonclose';

/** Returns a section's text. All lines pass through here, both covey's and those of apps. */
export function section(head: string, lines: readonly string[]): string {
  const safe = withoutTlvConditions(head.startsWith('frontend '), lines);
  return [head, ...safe.map((line) => `    ${line.trim()}`)].map((line) => `${line}\n`).join('');
}

function join(...words: readonly (string | undefined)[]): string {
  return words
    .map((item) => item?.trim())
    .filter((item) => item !== undefined && item !== '')
    .join(' ');
}

/** An IP address as it stands before a port. */
export function hostOf(address: string, owner: string): string {
  const version = isIP(address);
  if (version === 0)
    throw new CoveyError('invalid', `The address "${address}" of ${owner} is not a valid IP address.`);
  return version === 6 ? `[${address}]` : address;
}

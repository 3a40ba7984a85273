import { parseSiteAddress } from './address.ts';
import { type Caddyfile, type Directive, withoutMatcher } from './ast.ts';

/** The limit on the strings that one text can expand to. No real configuration has more. */
const MAX_EXPANSIONS = 10_000;

/** The facts about a CADDYFILE and its cluster that are needed to validate a single line. */
export interface CaddyValidationContext {
  /** The hosts of the file's sites. */
  readonly hosts: readonly string[];
  /** The addresses of the cluster's nodes, as far as they are known. */
  readonly nodes: readonly string[];
  /**
   * If set, the app may connect only to the hosts (in lower case) that this function accepts, and
   * must not refer to any file in Caddy's container.
   */
  readonly isAllowedHost?: ((host: string) => boolean) | undefined;
  /**
   * Returns every string that a text with placeholders can expand to. Returns undefined if a
   * client, or anything else outside the CADDYFILE, can influence the result.
   */
  expand(text: string): readonly string[] | undefined;
}

/**
 * Collects the hosts and the fixed placeholder values of a file whose snippets are already
 * expanded.
 */
export function createCaddyValidationContext(
  { sites }: Pick<Caddyfile, 'sites'>,
  nodes: readonly string[],
): CaddyValidationContext {
  const hosts = [
    ...new Set(sites.flatMap(({ addresses }) => addresses.map((address) => parseSiteAddress(address).host))),
  ];
  const assigned = collectAssignedValues(sites.flatMap(({ directives }) => directives));
  const isHostFixed = !sites.some(({ directives }) => changesHost(directives));

  const valuesOf = (key: string): readonly string[] | undefined => {
    const [isHost, label] =
      /^(?:http\.request\.)?host$|^(?:http\.request\.host\.)?labels\.(\d+)$/.exec(key) ?? [];
    if (isHost === undefined) return assigned.get(key.replace(/^http\.vars\./, 'vars.'));
    if (!isHostFixed) return undefined;
    const values =
      label === undefined ? hosts : hosts.map((host) => host.split('.').at(-1 - Number(label)) ?? '');
    // The client chooses the first label of a host under a wildcard.
    return values.some((value) => value.includes('*')) ? undefined : values;
  };
  const expand = (text: string, activeKeys: readonly string[]): readonly string[] | undefined => {
    const [before = '', key, after = ''] = text.split(/\{([^{}]*)\}(.*)/s);
    if (/[{}]/.test(before)) return undefined;
    if (key === undefined) return [before];
    const rest = expand(after, activeKeys);
    const values = activeKeys.includes(key) ? undefined : valuesOf(key);
    const filled = values?.map((value) => expand(value, [...activeKeys, key]));
    if (rest === undefined || filled === undefined) return undefined;
    const results = new Set<string>();
    for (const each of filled) {
      for (const value of each ?? []) for (const end of rest) results.add(`${before}${value}${end}`);
      if (each === undefined || results.size > MAX_EXPANSIONS) return undefined;
    }
    return [...results];
  };
  return { hosts, nodes, expand: (text) => expand(text, []) };
}

/** Caddy's built-in placeholder shorthands. A `map` that assigns one of them has no effect. */
const BUILT_IN_PLACEHOLDERS =
  /^(?:host|hostport|port|orig_.*|method|uri|path|dir|file|query|remote.*|scheme|uuid|tls_.*|upstream_hostport|client_ip)$/;

/**
 * Returns the values that `map` and `vars` can assign, by placeholder name. Each list includes the
 * empty string, which is the value if nothing is assigned.
 */
function collectAssignedValues(directives: readonly Directive[]): ReadonlyMap<string, readonly string[]> {
  const assigned = new Map<string, string[]>();
  const add = (name: string, text = '') => {
    const values = assigned.get(name) ?? [''];
    assigned.set(name, values.includes(text) ? values : [...values, text]);
  };
  const visit = (item: Directive): void => {
    const [first, ...others] = withoutMatcher(item);
    const block = item.block ?? [];
    if (item.name.text === 'map') {
      for (const [index, { text }] of others.entries()) {
        const [, name = ''] = /^\{([a-z][\w-]*)\}$/i.exec(text) ?? [];
        if (name !== '' && !BUILT_IN_PLACEHOLDERS.test(name))
          for (const { args } of block) add(name, args[index]?.text);
      }
    } else if (item.name.text === 'vars') {
      if (first) add(`vars.${first.text}`, others[0]?.text);
      for (const { name, args } of block) add(`vars.${name.text}`, args[0]?.text);
    } else block.forEach(visit);
  };
  directives.forEach(visit);
  return assigned;
}

/** Returns whether a directive can change the `Host` header after the site was selected. */
function changesHost(directives: readonly Directive[]): boolean {
  return directives.some((item) => {
    const { name, args, block = [] } = item;
    const changed =
      name.text === 'request_header'
        ? withoutMatcher(item).slice(0, 1)
        : name.text === 'copy_headers'
          ? [...args, ...block.map((line) => line.name)]
          : [];
    return changed.some(({ text }) => /\{|(?:^|[+?>-])host:?$/iu.test(text)) || changesHost(block);
  });
}

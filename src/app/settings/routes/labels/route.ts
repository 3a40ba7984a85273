import { isIP } from 'node:net';

/** The part of a label that covey's Caddy reproduces. Every value is safe in a Caddyfile. */
export type RouteEffect =
  | { kind: 'allow'; ranges: string[] }
  | { kind: 'password'; accounts: [user: string, hash: string][] }
  | { kind: 'strip'; prefix: string; announces: boolean }
  | { kind: 'scheme'; scheme: 'https' | 'h2c' };

/** A label that changes how another reverse proxy handles the requests of a route. */
export interface RouteRule {
  /** The name in messages and in `--ignore-label`. It never contains a password or a hash. */
  label: string;
  /** `address`: it admits clients by their address. `access`: it may restrict them in another way. */
  restricts: 'address' | 'access' | undefined;
  /** Absent if covey cannot apply the label. */
  effect?: RouteEffect | undefined;
}

/** The requests that another reverse proxy would send to one port of a service. */
export interface LabelledRoute {
  /** The label that selects the requests. */
  label: string;
  /** As written. Undefined for any host. */
  host: string | undefined;
  /** A prefix, as written. Empty for any path. */
  path: string;
  /** True if the route has conditions besides the host and the path. `rules` names them. */
  isInexact?: boolean | undefined;
  /** The matching route with the highest priority handles a request. */
  priority: number;
  service: string;
  port: number | undefined;
  /** `tcp` includes UDP. A `hidden` route is not meant to become a site, but its rules still apply. */
  kind: 'site' | 'hidden' | 'tcp';
  rules: RouteRule[];
}

export type Labels = Readonly<Record<string, string>>;

/** Returns the rule for a label that covey does not understand, and that may do anything. */
export const unknownRule = (label: string): RouteRule => ({ label, restricts: 'access' });

export const splitList = (text: string | null | undefined): string[] =>
  (text ?? '').split(/[\s,]+/).filter(Boolean);

export const isFalse = (text: string | undefined): boolean => /^(false|f|0)$/i.test(text?.trim() ?? '');

/** Whether a path prefix has no character with a meaning in a Caddyfile or in a proxy's pattern. */
export const isPlainPath = (path: string): boolean => /^(\/[\w.~@+-]+)*\/?$/.test(path);

function isAddressRange(text: string): boolean {
  const [, address = '', bits = '0'] = /^([\da-f:.]+)(?:\/(\d{1,3}))?$/i.exec(text) ?? [];
  return isIP(address) !== 0 && Number(bits) <= (isIP(address) === 4 ? 32 : 128);
}

export function allowRule(label: string, list: string): RouteRule {
  const ranges = splitList(list);
  const isValid = ranges.length > 0 && ranges.every(isAddressRange);
  return { label, restricts: 'address', effect: isValid ? { kind: 'allow', ranges } : undefined };
}

/** Caddy verifies only bcrypt hashes. In a compose model, `$` may be written `$$`. */
const ACCOUNT = /^(?!import:)(\w[\w.@+-]*):(\$\$?2[aby]\$\$?\d\d\$\$?[./A-Za-z\d]{53})$/;

/** @param entries each as `USER:HASH` */
export function passwordRule(label: string, entries: readonly string[]): RouteRule {
  const parsed = entries.flatMap((entry): [string, string][] => {
    const [, user, hash] = ACCOUNT.exec(entry) ?? [];
    return user && hash ? [[user, hash]] : [];
  });
  const accounts = [...new Map(parsed)];
  const isValid = accounts.length > 0 && accounts.length === entries.length;
  return { label, restricts: 'access', effect: isValid ? { kind: 'password', accounts } : undefined };
}

/**
 * Returns the rule that removes the first of the prefixes that a route's requests have.
 * @param announces whether the container receives the prefix in X-Forwarded-Prefix
 */
export function stripRule(
  label: string,
  { prefixes, path, announces }: { prefixes: readonly string[]; path: string; announces: boolean },
): RouteRule {
  const first = prefixes.find((each) => `${path}/`.startsWith(each) || each.startsWith(path));
  const prefix = first?.replace(/\/$/, '') ?? '';
  const isValid = prefix !== '' && isPlainPath(prefix) && `${path}/`.startsWith(`${prefix}/`);
  return { label, restricts: undefined, effect: isValid ? { kind: 'strip', prefix, announces } : undefined };
}

export function schemeRules(label: string, scheme: string): RouteRule[] {
  if (scheme === '' || scheme === 'http') return [];
  const effect = scheme === 'https' || scheme === 'h2c' ? ({ kind: 'scheme', scheme } as const) : undefined;
  return [{ label, restricts: undefined, effect }];
}

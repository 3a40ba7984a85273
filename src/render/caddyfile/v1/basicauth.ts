import { createHash } from 'node:crypto';
import { encodeBase64, hashSync } from 'bcryptjs';
import { type Directive, directive, type Word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import { buildMatcher, matcherLine, sortByLongestPath, v1PathPattern } from './matching.ts';
import type { V1Converter } from './site.ts';

/** 2^10 rounds take about 60 ms. Caddy caches the passwords that it has verified. */
const BCRYPT_COST = 10;
const MAX_CACHED_HASHES = 500;
const cache = new Map<string, string>();

interface Rule {
  readonly user: Word;
  readonly password: Word;
  readonly paths: readonly Word[];
  readonly realm: string | undefined;
}

/**
 * Converts `basicauth PATH USER PASSWORD` and `basicauth USER PASSWORD { realm … PATH… }`. If the
 * paths of several rules are nested, the users of all those rules have access. Each path therefore
 * gets its own user list, and the longest matching path applies.
 */
export const convertBasicauth: V1Converter = (all, site) => {
  const rules = all.map(readRule);
  const pathsByPattern = new Map(
    rules.flatMap(({ paths }) => paths).map((path) => [v1PathPattern(path), path]),
  );
  return sortByLongestPath([...pathsByPattern], ([pattern]) => pattern).flatMap(([pattern, path]) => {
    const covers = (outer: string, inner: string) =>
      outer === '*' || inner.toLowerCase().startsWith(outer.slice(0, -1).toLowerCase());
    const applicable = rules.filter(({ paths }) =>
      paths.some((rulePath) => covers(v1PathPattern(rulePath), pattern)),
    );
    const longer = [...pathsByPattern.keys()].filter((other) => other !== pattern && covers(pattern, other));
    const tests = [
      // Caddy 1 did not authenticate OPTIONS requests.
      matcherLine('not', 'method', 'OPTIONS'),
      matcherLine('path', pattern),
      ...(longer.length === 0 ? [] : [matcherLine('not', 'path', ...longer)]),
    ];
    const { matcher, definition } = buildMatcher(tests, site, 'basicauth', path.position);
    const realm = applicable.findLast((rule) => rule.realm !== undefined)?.realm ?? 'Restricted';
    const accounts = [...uniqueUsers(applicable)].map(([user, password]) =>
      directive([user, hashBasicAuthPassword(password, `${site.host} ${user}`)]),
    );
    return [...definition, directive(['basic_auth', ...matcher, 'bcrypt', realm], accounts, path.position)];
  });
};

function readRule({ name: { position }, args, block = [] }: Directive): Rule {
  const [user, password, more] = args.length === 3 ? args.slice(1) : args;
  if (user === undefined || password === undefined || more !== undefined) {
    throw caddyfileError(
      position,
      '"basicauth" needs PATH USER PASSWORD, or USER PASSWORD and a block of paths',
    );
  }
  if (password.text.startsWith('htpasswd=')) {
    throw caddyfileError(password.position, '"basicauth" with an htpasswd file is not supported');
  }
  if (password.text === '' || user.text === '' || Buffer.byteLength(password.text) > 72) {
    throw caddyfileError(password.position, '"basicauth" needs a user name and a password of 1 to 72 bytes');
  }
  const paths = args.length === 3 ? args.slice(0, 1) : [];
  let realm: string | undefined;
  for (const line of block) {
    const [value, second] = line.args;
    if (value === undefined) paths.push(line.name);
    else if (line.name.text === 'realm' && second === undefined) realm = value.text;
    else
      throw caddyfileError(
        line.name.position,
        'each line in a "basicauth" block must be a path or `realm NAME`',
      );
  }
  if (paths.length === 0) throw caddyfileError(position, '"basicauth" needs at least one path to protect');
  return { user, password, paths, realm };
}

/**
 * Returns the password of each user.
 * @throws CoveyError `invalid` if a user has two passwords for one path, which Caddy 2 does not
 * support
 */
function uniqueUsers(rules: readonly Rule[]): Map<string, string> {
  const users = new Map<string, string>();
  for (const { user, password } of rules) {
    const existing = users.get(user.text);
    if (existing !== undefined && existing !== password.text) {
      throw caddyfileError(user.position, `"basicauth" has two passwords for "${user.text}"`);
    }
    users.set(user.text, password.text);
  }
  return users;
}

/**
 * Returns the bcrypt hash of a plaintext Caddy 1 password. The hash is deterministic on every node
 * and in every run, because a new hash would change the configuration and reload Caddy at each
 * render. The salt is therefore derived from the owner. It must not be derived from the password: a
 * fast hash of the password next to the slow one would defeat bcrypt.
 * @param owner the site and the user. The salt is only as secret as they are.
 */
function hashBasicAuthPassword(password: string, owner: string): string {
  const key = createHash('sha256')
    .update(JSON.stringify([owner, password]))
    .digest('base64');
  const cached = cache.get(key);
  if (cached !== undefined) return cached;
  const bytes = createHash('sha256').update(`covey basicauth ${owner}`).digest().subarray(0, 16);
  const hash = hashSync(password, `$2b$${BCRYPT_COST}$${encodeBase64([...bytes], 16)}`);
  const oldest = cache.keys().next().value;
  if (cache.size >= MAX_CACHED_HASHES && oldest !== undefined) cache.delete(oldest);
  cache.set(key, hash);
  return hash;
}

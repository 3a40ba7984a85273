import { argTexts, type Caddyfile, type Directive } from './ast.ts';
import { withoutSnippets } from './snippets.ts';
import { hasV1Placeholder } from './v1/placeholders.ts';

export type CaddyfileSyntax = 'v1' | 'v2';

/** Directives of Caddy 1 and its well-known plugins that Caddy 2 does not have. */
const onlyV1 = new Set(
  (
    'browse cgi cors datadog errors expires expvar ext fastcgi filter forwardproxy git gopkg grpc gzip http.login ' +
    'hugo index internal ipfilter jekyll jwt limits locale login markdown maxrequestbody mailout mime minify ' +
    'nobots on pprof proxy proxyprotocol ratelimit realip reauth request_id restic s3browser shutdown startup status ' +
    'supervisor upload webdav websocket'
  ).split(' '),
);

/** Directives that exist in both versions. */
const shared = new Set('basicauth bind header import log push redir rewrite root templates tls'.split(' '));

/** Forms of shared directives that only Caddy 1 accepts. */
const v1Forms: Record<string, (args: readonly string[], block: Directive['block']) => boolean> = {
  tls: ([first]) => first === 'self_signed' || first === 'off',
  // Newer versions of Caddy 2 also have `timeouts`, always with one of these options.
  timeouts: (args, block) =>
    args.length > 0 ||
    !block?.some(({ name }) => /^(read_timeout|write_timeout|max_write_chunk)$/.test(name.text)),
  log: (args) => args.length > 1 || /^(stdout|stderr|syslog|\/.*|.*\.log)$/.test(args[0] ?? ''),
  redir: (args, block) => block !== undefined || args.includes('meta'),
  // Caddy 2 allows a pattern only in a matcher, and does not accept several candidates.
  rewrite: (args, block) =>
    block !== undefined || args.length > 2 || (args.length === 2 && !/^[*/@]/.test(args[0] ?? '')),
  // Caddy 1 has a plaintext password and paths in the block. Caddy 2 has users and hashes there.
  basicauth: (args, block) => args.length > 1 && (block ?? []).every((line) => !isAccount(line)),
};

/**
 * Forms that Caddy 2 also accepts, but that are pointless if nothing in the file serves requests: a
 * root, headers or a redirect for exactly the path `/`, and placeholders that Caddy 2 does not
 * have.
 */
const likelyV1Forms: typeof v1Forms = {
  root: (args) => args.length === 1,
  header: ([path]) => path === '/',
  redir: ([path, to]) => (path === '/' && to !== undefined) || [path, to].some(hasV1Placeholder),
};

/** Forms of shared directives that only Caddy 2 accepts. */
const v2Forms: typeof v1Forms = {
  tls: ([first], block = []) =>
    first === 'internal' ||
    block.some(
      ({ name }) =>
        !/^(ask|alpn|ca|ciphers|clients|curves|dns|key_type|load|max_certs|must_staple|protocols|wildcard)$/.test(
          name.text,
        ),
    ),
  log: (_args, block = []) => block.some(({ name }) => !/^(except|ipmask|rotate_.*)$/.test(name.text)),
  header: (args, block = []) =>
    [...args, ...block.map(({ name }) => name.text)].some((text) => /^([?>].*|defer|match)$/.test(text)),
  redir: (args) => /^(permanent|temporary|html)$/.test(args.at(-1) ?? ''),
  basicauth: (_args, block = []) => block.some(isAccount),
};

/**
 * Detects whether a CADDYFILE is written for Caddy 1 or 2. A first line `# caddy v1` or `# caddy
 * v2` decides. Otherwise the entire file is v1 if it has a directive that only Caddy 1 accepts, or
 * if it would serve nothing as v2. Snippets are evaluated where they are imported, because they may
 * contain the subdirectives of a shared directive. Throws like `withoutSnippets`.
 */
export function detectCaddyfileSyntax(file: Caddyfile, text: string): CaddyfileSyntax {
  const declared = /^\s*#\s*caddy\s+(v[12])\s*$/im.exec(text.trimStart().split('\n', 1)[0] ?? '')?.[1];
  if (declared !== undefined) return declared.toLowerCase() as CaddyfileSyntax;
  const all = withoutSnippets(file).sites.flatMap(({ directives }) => directives);
  const isV1 = all.some(({ name }) => onlyV1.has(name.text)) || all.some(hasForm(v1Forms));
  const isV2 = all.some(
    (item) =>
      !shared.has(item.name.text) ||
      argTexts(item).some((text) => /^(\*$|@)/.test(text)) ||
      hasForm(v2Forms)(item),
  );
  return isV1 || (!isV2 && all.some(hasForm(likelyV1Forms))) ? 'v1' : 'v2';
}

function isAccount({ name, args }: Directive): boolean {
  return args.length > 0 && (name.text !== 'realm' || args[0]?.text.startsWith('$') === true);
}

function hasForm(forms: typeof v1Forms): (item: Directive) => boolean {
  return (item) =>
    Object.hasOwn(forms, item.name.text) && forms[item.name.text]?.(argTexts(item), item.block) === true;
}

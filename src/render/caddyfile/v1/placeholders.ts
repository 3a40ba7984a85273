import { type Directive, directive, type Word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';

/** The placeholders of Caddy 1 and their equivalents in Caddy 2. */
const equivalents: Record<string, string> = {
  // In Caddy 1, the host is the complete Host header, including the port.
  host: 'http.request.hostport',
  hostonly: 'http.request.host',
  hostname: 'system.hostname',
  remote: 'http.request.remote.host',
  port: 'http.request.remote.port',
  scheme: 'http.request.scheme',
  method: 'http.request.method',
  proto: 'http.request.proto',
  // These have the values that the client sent, regardless of rewrites.
  uri: 'http.request.orig_uri',
  path: 'http.request.orig_uri.path',
  query: 'http.request.orig_uri.query',
  rewrite_uri: 'http.request.uri',
  rewrite_path: 'http.request.uri.path',
  rewrite_uri_escaped: 'http.request.uri_escaped',
  rewrite_path_escaped: 'http.request.uri.path_escaped',
  dir: 'http.request.uri.path.dir',
  file: 'http.request.uri.path.file',
  server_port: 'http.request.local.port',
  // The `request_id` directive sets this variable.
  request_id: 'http.vars.v1_request_id',
  user: 'http.auth.user.id',
  uri_escaped: 'http.request.uri_escaped',
  path_escaped: 'http.request.uri.path_escaped',
  query_escaped: 'http.request.uri.query_escaped',
  when_unix: 'time.now.unix',
  when_unix_ms: 'time.now.unix_ms',
  tls_protocol: 'http.request.tls.version',
  tls_cipher: 'http.request.tls.cipher_suite',
  tls_client_fingerprint: 'http.request.tls.client.fingerprint',
  tls_client_i_dn: 'http.request.tls.client.issuer',
  tls_client_s_dn: 'http.request.tls.client.subject',
  tls_client_serial: 'http.request.tls.client.serial',
};

/**
 * Equivalents for use before any rewrite, when the original and the current values are the same.
 * Caddy 2 escapes these when they appear in a path.
 */
const unrewritten: Record<string, string> = {
  uri: 'http.request.uri',
  path: 'http.request.uri.path',
  query: 'http.request.uri.query',
};

/**
 * These placeholders are copied into a variable of the same name. The escaped ones have no variant
 * for the original request. The others may be missing, such as a cookie, and Caddy 2 would then
 * leave the placeholder in a header literally.
 */
const SAVED_PLACEHOLDERS = /^http\.(request\.(uri.*_escaped|cookie\..*|tls\..*)|auth\..*)$/;

const prefixes: Record<string, string> = {
  '>': 'http.request.header.',
  '<': 'http.response.header.',
  '~': 'http.request.cookie.',
  '?': 'http.request.uri.query.',
};

/** Returns whether a text contains a placeholder that exists only in Caddy 1. */
export function hasV1Placeholder(text = ''): boolean {
  return /\{([>~?][^{}\s]+|(rewrite_)?(uri|path|query)_escaped|rewrite_(uri|path)|hostonly)\}/.test(text);
}

/** A part of a word: either literal text or the name of a Caddy 2 placeholder. */
export type V1WordPart = { readonly text: string } | { readonly placeholder: string };

export interface V1PlaceholderScope {
  /** Whether the word is evaluated before any rewrite. */
  readonly beforeRewrite?: boolean;
  /** The name of the regular expression whose groups `{1}`, `{2}`, … refer to. */
  readonly captures?: string;
}

/**
 * Splits a word into literal text and converted placeholders.
 * @throws CoveyError `invalid` for a placeholder that has no equivalent in Caddy 2
 */
export function splitV1Placeholders(source: Word, scope: V1PlaceholderScope = {}): V1WordPart[] {
  const parts: V1WordPart[] = [];
  let end = 0;
  // In both versions, `\{` is a literal brace and does not start a placeholder.
  for (const match of source.text.matchAll(/(?<!\\)\{([^{}\s]*)\}/g)) {
    const [original, name = ''] = match;
    const text = source.text.slice(end, match.index);
    if (name.startsWith('$')) continue;
    if (text !== '') parts.push({ text });
    // Clients never send a fragment, so it is always empty.
    if (name !== 'fragment') parts.push({ placeholder: placeholder(name, original, source, scope) });
    end = match.index + original.length;
  }
  const rest = source.text.slice(end);
  return rest === '' ? parts : [...parts, { text: rest }];
}

function placeholder(name: string, original: string, source: Word, scope: V1PlaceholderScope): string {
  if (/^\d+$/.test(name) && scope.captures !== undefined) return `http.regexp.${scope.captures}.${name}`;
  const prefix = prefixes[name.charAt(0)];
  const converted =
    prefix !== undefined && name.length > 1
      ? prefix + name.slice(1)
      : ((scope.beforeRewrite ? unrewritten[name] : undefined) ?? equivalents[name]);
  if (converted !== undefined) {
    const usesCurrentValue = name.startsWith('rewrite_') || scope.beforeRewrite === true;
    return SAVED_PLACEHOLDERS.test(converted) && !usesCurrentValue ? `http.vars.${converted}` : converted;
  }
  throw caddyfileError(source.position, `the Caddy 1 placeholder ${original} has no equivalent in Caddy 2`);
}

/**
 * Converts the placeholders in a Caddy 1 word to Caddy 2. `{$ENV}` is unchanged. Throws like
 * `splitV1Placeholders`.
 */
export function convertV1Word(source: Word, scope: V1PlaceholderScope = {}): Word {
  const text = splitV1Placeholders(source, scope).map((piece) =>
    'text' in piece ? piece.text : `{${piece.placeholder}}`,
  );
  return { ...source, text: text.join('') };
}

/**
 * Returns the `vars` directives that set the variables which `lines` use.
 * @param stage `first` for the variables that are set before any rewrite, `authenticated` for those
 * that describe the user and are only available after `basicauth`
 */
export function saveV1Variables(stage: 'first' | 'authenticated', lines: readonly Directive[]): Directive[] {
  const needsAuthentication = (name: string) => name.startsWith('http.auth.');
  return [...new Set(lines.flatMap(variables))]
    .filter((name) => name.startsWith('http.') && needsAuthentication(name) === (stage === 'authenticated'))
    .map((name) => directive(['vars', name, `{${name}}`]));
}

function variables({ args, block = [] }: Directive): string[] {
  const matches = args.flatMap(({ text }) => [...text.matchAll(/\{http\.vars\.([^{}]+)\}/g)]);
  return [...matches.map(([, name = '']) => name), ...block.flatMap(variables)];
}

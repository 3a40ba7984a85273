import type { Directive } from './ast.ts';
import { checkCelExpression } from './expression.ts';
import {
  checkCopiedHeaders,
  checkFileExtensions,
  checkNoBrowseTemplate,
  checkVarsDirective,
  checkVarsLine,
} from './name-checks.ts';
import {
  checkCaFiles,
  checkCertificateFiles,
  checkClientCertificate,
  checkCustomResolvers,
  checkDynamicUpstream,
  checkFetchedUrls,
  checkFileAccess,
  checkLogFile,
  checkLogReceiver,
  checkMetricsAccess,
  checkProxyUpstreams,
  checkSiteRoot,
  checkUpstreamAddresses,
} from './target-checks.ts';
import type { CaddyValidationContext } from './validation-context.ts';

/** Describes what is allowed in one directive or subdirective. */
export interface CaddyRule<Table extends string> {
  /**
   * Throws CoveyError `invalid` if the arguments refer to something outside the app. Absent if the
   * arguments are plain text.
   */
  readonly args?: (line: Directive, constants: CaddyValidationContext) => void;
  /** The arguments are themselves a line of this table, as in `transport http`. */
  readonly line?: Table;
  /**
   * The table for the lines of its block, or `any` for lines of plain text. Absent if no block is
   * allowed.
   */
  readonly block?: Table | 'any';
  /** Marks the directive as unsafe, and suggests an alternative. */
  readonly instead?: string;
  /**
   * Caddy consumes all arguments as text, so none of them can be a subdirective
   * (`validateTrailing`).
   */
  readonly takesAll?: boolean;
}

/** An identity function whose type ensures that rules refer only to existing tables. */
const tables = <Table extends string>(
  all: Readonly<Record<Table, Readonly<Record<string, CaddyRule<NoInfer<Table>>>>>>,
) => all;

const lines = <R>(names: string, rule: R): Record<string, R> =>
  Object.fromEntries(names.split(' ').map((name) => [name, rule]));

/** `texts` allows directives with plain arguments, and `blocks` also allows them a plain block. */
const texts = (names: string) => lines(names, {});
const blocks = (names: string) => lines(names, { block: 'any' } as const);

const noFileSystem = { instead: 'Remove the line. Files below /srv do not need it.' };

const proxy = {
  ...texts(
    'lb_retries lb_try_duration lb_try_interval health_uri health_path health_port health_method ' +
      'health_request_body health_interval health_timeout health_status health_body health_follow_redirects ' +
      'health_passes health_fails max_fails fail_duration unhealthy_request_count unhealthy_status ' +
      'unhealthy_latency flush_interval request_buffers response_buffers buffer_requests buffer_responses ' +
      'max_buffer_size stream_buffer_size stream_timeout stream_close_delay trusted_proxies ' +
      'method rewrite replace_status verbose_logs',
  ),
  ...lines('header_up header_down', { takesAll: true }),
  ...blocks('lb_policy health_headers'),
  to: { args: checkUpstreamAddresses },
  health_upstream: { args: checkUpstreamAddresses },
  dynamic: { line: 'sources' },
  lb_retry_match: { block: 'matchers' },
  transport: { line: 'transports' },
  handle_response: { block: 'site' },
} as const;

/** Here, `root` is a directory in the app's own container, so it needs no check. */
const fastcgi = texts(
  'root split env resolve_root_symlink dial_timeout read_timeout write_timeout capture_stderr',
);

/**
 * Directives of plugins that need no global options, for operators who use a custom Caddy build.
 */
const plugins = { rate_limit: { block: 'limits' }, replace: { block: 'any' } } as const;

const acme = {
  ...texts('eab email resolvers propagation_delay propagation_timeout dns_ttl dns_challenge_override_domain'),
  ...blocks('dns'),
};

/**
 * Everything that an app may write: the standard modules of Caddy 2.11. Anything that is not in a
 * table is rejected, including the directives of later Caddy versions.
 */
export const caddyAllowlist = tables({
  site: {
    ...texts('abort copy_response log_name log_skip method redir request_header rewrite skip_log'),
    ...blocks(
      'basic_auth basicauth copy_response_headers encode error header log_append map push request_body ' +
        'respond timeouts tracing uri',
    ),
    file_server: { args: checkFileAccess, block: 'files' },
    forward_auth: { args: checkProxyUpstreams, block: 'forwardAuth' },
    ...lines('handle handle_errors handle_path route', { block: 'site' } as const),
    intercept: { block: 'interception' },
    log: { block: 'log' },
    metrics: { args: checkMetricsAccess, block: 'any' },
    php_fastcgi: { args: checkProxyUpstreams, block: 'php' },
    reverse_proxy: { args: checkProxyUpstreams, block: 'proxy' },
    root: { args: checkSiteRoot },
    tls: { args: checkCertificateFiles, block: 'tls' },
    try_files: { args: checkFileAccess, block: 'any' },
    vars: { args: checkVarsDirective, block: 'variables' },
    acme_server: { instead: 'Run the CA in one of the containers of the app.' },
    bind: { instead: 'Remove the line, and specify the hostname in the site address.' },
    fs: noFileSystem,
    invoke: { instead: 'Define a snippet with `(name) { … }` and import it.' },
    templates: {
      instead:
        'Render the pages in a container of the app and use `reverse_proxy`. For error pages, use `respond "{err.status_code} {err.status_text}"` or one file per status code.',
    },
    ...plugins,
  },
  limits: { ...texts('jitter log_key sweep_interval'), zone: { block: 'limit' } },
  limit: { ...texts('key window events'), match: { block: 'matchers' } },
  variables: { '*': { args: checkVarsLine } },
  files: {
    ...texts('disable_canonical_uris hide index pass_thru precompressed status'),
    browse: { args: checkNoBrowseTemplate, block: 'any' },
    etag_file_extensions: { args: checkFileExtensions },
    root: { args: checkSiteRoot },
    fs: noFileSystem,
  },

  matchers: {
    ...texts('client_ip host method path path_regexp protocol remote_ip status tls vars_regexp'),
    ...blocks('header header_regexp query vars'),
    maxmind_geolocation: { block: 'geolocation' },
    expression: { args: checkCelExpression },
    file: { args: checkFileAccess, block: 'fileMatcher' },
    not: { line: 'matchers', block: 'matchers' },
  },
  geolocation: {
    ...texts(
      'allow_countries deny_countries allow_subdivisions deny_subdivisions allow_metro_codes ' +
        'deny_metro_codes allow_asn deny_asn',
    ),
    db_path: { args: checkCaFiles },
  },
  fileMatcher: {
    ...texts('try_files try_policy split_path'),
    root: { args: checkSiteRoot },
    fs: noFileSystem,
  },

  proxy,
  forwardAuth: { ...proxy, ...texts('uri'), copy_headers: { args: checkCopiedHeaders, block: 'copied' } },
  copied: { '*': { args: checkCopiedHeaders } },
  php: { ...proxy, ...fastcgi, ...texts('index try_files') },
  interception: { ...texts('replace_status'), handle_response: { block: 'site' } },
  sources: {
    a: { args: checkDynamicUpstream, block: 'source' },
    srv: { args: checkDynamicUpstream, block: 'source' },
    multi: { block: 'sources' },
  },
  source: {
    ...texts('service proto port refresh dial_timeout dial_fallback_delay grace_period versions'),
    name: { args: checkDynamicUpstream },
    resolvers: { args: checkCustomResolvers },
  },
  transports: { fastcgi: { block: 'fastcgi' }, http: { block: 'http' } },
  fastcgi,
  http: {
    ...texts(
      'read_buffer write_buffer read_timeout write_timeout max_response_header proxy_protocol dial_timeout ' +
        'dial_fallback_delay response_header_timeout expect_continue_timeout tls ' +
        'tls_insecure_skip_verify tls_curves tls_timeout tls_server_name tls_renegotiation tls_except_ports ' +
        'keepalive keepalive_interval keepalive_idle_conns keepalive_idle_conns_per_host versions compression ' +
        'max_conns_per_host local_address',
    ),
    forward_proxy_url: { args: checkFetchedUrls },
    network_proxy: { line: 'networkProxies' },
    resolvers: { args: checkCustomResolvers },
    tls_client_auth: { args: checkClientCertificate },
    tls_trusted_ca_certs: { args: checkCaFiles },
    tls_trust_pool: { line: 'pools' },
  },
  networkProxies: { none: {}, url: { args: checkFetchedUrls } },

  log: { ...texts('hostnames level no_hostname'), ...blocks('format sampling'), output: { line: 'outputs' } },
  outputs: {
    ...texts('discard stderr stdout'),
    file: { args: checkLogFile, block: 'any' },
    net: { args: checkLogReceiver, block: 'any' },
  },

  tls: {
    ...acme,
    ...texts('protocols ciphers curves alpn key_type on_demand reuse_private_keys renewal_window_ratio'),
    ca: { args: checkFetchedUrls },
    ca_root: { args: checkCaFiles },
    client_auth: { block: 'clientAuth' },
    get_certificate: { line: 'managers' },
    issuer: { line: 'issuers' },
    insecure_secrets_log: { instead: 'Inspect the requests in the app instead.' },
    load: { instead: 'Specify the files with `tls CERTIFICATE KEY`.' },
  },
  managers: { http: { args: checkFetchedUrls } },
  issuers: { ...blocks('internal zerossl'), acme: { args: checkFetchedUrls, block: 'acme' } },
  acme: {
    ...acme,
    ...texts(
      'profile timeout disable_http_challenge disable_tlsalpn_challenge distributed alt_http_port ' +
        'alt_tlsalpn_port lifetime',
    ),
    ...blocks('preferred_chains'),
    dir: { args: checkFetchedUrls },
    test_dir: { args: checkFetchedUrls },
    trusted_roots: { args: checkCaFiles },
  },
  clientAuth: {
    ...texts('mode trusted_ca_cert trusted_leaf_cert'),
    trusted_ca_cert_file: { args: checkCaFiles },
    trusted_leaf_cert_file: { args: checkCaFiles },
    trust_pool: { line: 'pools' },
    verifier: { line: 'verifiers' },
  },
  verifiers: { leaf: { line: 'leaves', block: 'leaves' } },
  leaves: { ...texts('pem'), file: { args: checkCaFiles }, folder: { args: checkCaFiles } },
  pools: {
    ...blocks('inline pki_intermediate pki_root system'),
    combined: { block: 'combination' },
    file: { args: checkCaFiles, block: 'pool' },
    http: { args: checkFetchedUrls, block: 'endpoints' },
  },
  combination: { source: { line: 'pools' } },
  pool: { pem_file: { args: checkCaFiles } },
  endpoints: { endpoints: { args: checkFetchedUrls }, tls: { block: 'endpoint' } },
  endpoint: {
    ...texts('insecure_skip_verify handshake_timeout server_name renegotiation'),
    ca: { line: 'pools' },
  },
});

export type CaddyRuleTable = keyof typeof caddyAllowlist;

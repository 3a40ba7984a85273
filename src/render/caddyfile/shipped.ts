import type { CoveyError } from '../../lib/errors.ts';
import type { CaddyRuleTable } from './allowlist.ts';
import { type Directive, type Word, withoutMatcher } from './ast.ts';
import { caddyfileError } from './lexer.ts';

/**
 * The modules of the Caddy in `docker-compose.yml`, for the namespaces in which the allowlist
 * accepts any name. `shipped-caddy.test.ts` compares this file with the real Caddy.
 */
export const SHIPPED_CADDY_MODULES = {
  'http.encoders': 'gzip zstd',
  'http.precompressed': 'br gzip zstd',
  'http.authentication.hashes': 'argon2id bcrypt',
  'http.reverse_proxy.selection_policies':
    'client_ip_hash cookie first header ip_hash least_conn query random random_choose round_robin ' +
    'uri_hash weighted_round_robin',
  'caddy.logging.encoders': 'append console filter journald json',
  'caddy.logging.encoders.filter': 'cookie delete hash ip_mask multi_regexp query regexp rename replace',
} as const;

type LineCheck = (line: Directive) => CoveyError[];

const notShipped = ({ position }: Word, subject: string, hint: string): CoveyError =>
  caddyfileError(position, `covey's Caddy does not include ${subject}`, hint);

/** Returns a check that always rejects the line. */
const missing =
  (hint: string): LineCheck =>
  ({ name }) => [notShipped(name, `"${name.text}"`, hint)];

function missingModules(
  namespace: keyof typeof SHIPPED_CADDY_MODULES,
  kind: string,
  names: readonly Word[],
): CoveyError[] {
  const shipped = SHIPPED_CADDY_MODULES[namespace].split(' ');
  return names
    .filter(({ text }) => !shipped.includes(text))
    .map((name) => notShipped(name, `the ${kind} "${name.text}"`, `Use one of: ${shipped.join(', ')}.`));
}

const linesNamed = ({ block = [] }: Directive, text: string): Directive[] =>
  block.filter(({ name }) => name.text === text);

const checkEncoders: LineCheck = (line) => {
  const names = (line.block ?? []).map(({ name }) => name);
  const encoders = names.filter(({ text }) => text !== 'match' && text !== 'minimum_length');
  return missingModules('http.encoders', 'encoder', [...withoutMatcher(line), ...encoders]);
};

const checkPasswordHash: LineCheck = (line) =>
  missingModules('http.authentication.hashes', 'hash algorithm', withoutMatcher(line).slice(0, 1));

const checkBalancingPolicy: LineCheck = (line) => [
  ...missingModules('http.reverse_proxy.selection_policies', 'load balancing policy', line.args.slice(0, 1)),
  ...linesNamed(line, 'fallback').flatMap(checkBalancingPolicy),
];

const checkLogFormat: LineCheck = (line) => {
  const filters = (line.args[0]?.text === 'filter' ? (line.block ?? []) : [])
    .filter(({ name }) => name.text !== 'wrap')
    .flatMap((item) => (item.name.text === 'fields' ? (item.block ?? []) : [item]))
    .flatMap(({ args }) => args.slice(0, 1));
  return [
    ...missingModules('caddy.logging.encoders', 'log format', line.args.slice(0, 1)),
    ...missingModules('caddy.logging.encoders.filter', 'log filter', filters),
    ...linesNamed(line, 'wrap').flatMap(checkLogFormat),
  ];
};

/** The arguments may be credentials, so the error does not quote them. */
const checkDnsProvider: LineCheck = ({ name }) => [
  notShipped(
    name,
    'any provider for "dns"',
    'Remove the line. covey obtains wildcard certificates itself once an admin has set up `covey cluster dns`.',
  ),
];

/** `status` exists only in the response matchers of `reverse_proxy` and `intercept`. */
const checkRequestMatcher: LineCheck = ({ args, block = [] }) => {
  const inline = args.find(({ text }) => text !== 'not');
  const hint = 'In `handle_errors`, list the status codes as its arguments.';
  if (inline)
    return inline.text === 'status' ? [notShipped(inline, 'the request matcher "status"', hint)] : [];
  return block.flatMap((line) => checkRequestMatcher({ ...line, args: [line.name, ...line.args] }));
};

const proxyChecks: Readonly<Record<string, LineCheck>> = {
  lb_policy: checkBalancingPolicy,
  buffer_requests: missing('Use `request_buffers SIZE`.'),
  buffer_responses: missing('Use `response_buffers SIZE`.'),
  max_buffer_size: missing('Use `request_buffers SIZE` or `response_buffers SIZE`.'),
};

const CHECKS: Readonly<Partial<Record<CaddyRuleTable, Readonly<Record<string, LineCheck>>>>> = {
  site: {
    basic_auth: checkPasswordHash,
    basicauth: checkPasswordHash,
    encode: checkEncoders,
    rate_limit: missing('Limit the requests in the app, or in a proxy container of the app.'),
    replace: missing('Change the responses in the app, or in a proxy container of the app.'),
    timeouts: missing('Set the timeouts in the `transport http` block of `reverse_proxy`.'),
  },
  matchers: { maxmind_geolocation: missing('Match address ranges with `client_ip`.') },
  files: { precompressed: ({ args }) => missingModules('http.precompressed', 'compression format', args) },
  proxy: proxyChecks,
  forwardAuth: proxyChecks,
  php: proxyChecks,
  log: { format: checkLogFormat },
  tls: { dns: checkDnsProvider, email: missing('Write `tls EMAIL`.') },
  acme: { dns: checkDnsProvider },
  issuers: { zerossl: (line) => linesNamed(line, 'dns').flatMap(checkDnsProvider) },
};

/** Returns an error for each part of an allowed line that needs a plugin or another Caddy version. */
export function missingFromShippedCaddy(line: Directive, table: CaddyRuleTable): CoveyError[] {
  const name = line.name.text;
  if (table === 'site' && name.startsWith('@')) return checkRequestMatcher(line);
  const checks = CHECKS[table] ?? {};
  return (Object.hasOwn(checks, name) && checks[name]?.(line)) || [];
}

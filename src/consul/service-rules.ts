import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { checkTargetProblem } from '../lib/node-ports.ts';
import { joinSentences } from '../lib/output-block.ts';
import { normalizeConsulField, parseServiceJson, serviceJsonSchemaError } from './registration.ts';

const text = z.string().optional();
const texts = z.array(z.string()).optional();
const flag = z.boolean().optional();
const integer = z.int().optional();
const object = z.record(z.string(), z.unknown()).optional();

/** Go's duration syntax. Consul also accepts a number of nanoseconds. */
const DURATION = /^[+-]?(0|((\d+\.?\d*|\.\d+)(ns|us|µs|ms|s|m|h))+)$/;
const isDuration = (value: unknown) => typeof value === 'number' || DURATION.test(String(value));
const duration = z.unknown().refine(isDuration, 'must be a duration such as "60s"').optional();

const isAboveZero = (value: unknown) =>
  typeof value === 'number' ? value > 0 : /^[^-]*[1-9]/.test(String(value ?? ''));

/** The kinds of checks that the agent runs itself, at an interval. */
const POLLED_KINDS = ['http', 'tcp', 'udp', 'grpc', 'h2ping', 'osservice', 'args', 'scriptargs'] as const;
const ALIAS_KINDS = ['aliasnode', 'aliasservice'] as const;

/** Accepts the fields of every Consul version, because the agent's version is not known here. */
const check = z
  .strictObject({
    checkid: text,
    name: text,
    notes: text,
    namespace: text,
    partition: text,
    serviceid: text,
    status: z.enum(['', 'passing', 'warning', 'critical']).optional(),
    args: texts,
    scriptargs: texts,
    dockercontainerid: text,
    shell: text,
    http: text,
    method: text,
    body: text,
    disableredirects: flag,
    header: z.record(z.string(), z.array(z.string())).optional(),
    tcp: text,
    tcpusetls: flag,
    udp: text,
    osservice: text,
    tlsservername: text,
    tlsskipverify: flag,
    grpc: text,
    grpcusetls: flag,
    h2ping: text,
    h2pingusetls: flag,
    aliasnode: text,
    aliasservice: text,
    interval: duration,
    timeout: duration,
    ttl: duration,
    deregistercriticalserviceafter: duration,
    successbeforepassing: integer,
    failuresbeforewarning: integer,
    failuresbeforecritical: integer,
    outputmaxsize: z.int().nonnegative().optional(),
    proxyhttp: text,
    proxygrpc: text,
  })
  .superRefine((fields, context) => {
    const reject = (message: string, ...path: string[]) =>
      context.addIssue({ code: 'custom', path, message });
    const polled = POLLED_KINDS.find((kind) => (fields[kind]?.length ?? 0) > 0);
    const alias = ALIAS_KINDS.find((kind) => fields[kind]);
    const hasInterval = isAboveZero(fields.interval);
    const hasTtl = isAboveZero(fields.ttl);
    const { interval } = fields;
    if (polled && !hasInterval && (interval === undefined || isDuration(interval)))
      reject(
        `${interval === undefined ? 'is required' : 'must be greater than 0'}, for example "60s"`,
        'interval',
      );
    if (hasTtl && (polled || alias || hasInterval))
      reject(`cannot be combined with ${polled ?? alias ?? 'interval'}`, 'ttl');
    if (polled && alias) reject(`a check cannot have both ${polled} and ${alias}`);
    if (!polled && !alias && !hasTtl) reject('a check needs http, tcp, grpc, args or ttl');
  });

/** Matches Go's zero values (0, false, empty), which Consul treats as unset. */
const isZeroValue = (value: unknown): boolean =>
  typeof value === 'object' && value !== null
    ? Object.values(value).every(isZeroValue)
    : !value || (isDuration(value) && !/[1-9]/.test(String(value)));

const weight = z.int().max(65_535);
const weights = z.record(z.string(), z.unknown()).transform((fields) => {
  const entries = Object.entries(fields).map(([key, value]) => [key.toLowerCase(), value]);
  return Object.fromEntries(entries) as Record<string, unknown>;
});

const service = z.strictObject({
  id: text,
  name: text,
  kind: text,
  token: text,
  namespace: text,
  partition: text,
  socketpath: text,
  tags: texts,
  port: integer,
  ports: z.array(z.unknown()).optional(),
  enabletagoverride: flag,
  address: z
    .string()
    .refine((address) => !['0.0.0.0', '::', '[::]'].includes(address), 'must not be a wildcard address')
    .optional(),
  taggedaddresses: z.record(z.string(), z.record(z.string(), z.unknown())).optional(),
  meta: z
    .record(
      z.string().regex(/^[\w-]{1,128}$/, 'a key must have 1 to 128 letters, digits, "-" or "_"'),
      z.string().max(512),
    )
    .optional(),
  weights: weights
    .pipe(z.strictObject({ passing: weight.positive(), warning: weight.nonnegative().optional() }))
    .optional(),
  proxy: object,
  connect: object,
  locality: object,
  // The agent ignores an empty check.
  check: z.preprocess((one) => (isZeroValue(one) ? undefined : one), check.optional()),
  checks: z.array(check).optional(),
});

const HEALTHCHECK_HINT = 'use a container healthcheck or an HTTP check';

/**
 * Fields that would let the file's author act on the node with the agent's privileges, each with an
 * alternative to suggest.
 */
const FORBIDDEN_FIELD_HINTS: Readonly<Record<string, string>> = {
  args: HEALTHCHECK_HINT,
  scriptargs: HEALTHCHECK_HINT,
  shell: HEALTHCHECK_HINT,
  dockercontainerid: HEALTHCHECK_HINT,
  osservice: HEALTHCHECK_HINT,
  proxyhttp: 'use http',
  proxygrpc: 'use grpc',
};

/** The allowed fields of a check. Targets are validated separately, and the others are harmless. */
const ALLOWED_CHECK_FIELDS = new Set(
  (
    'checkid name notes namespace partition serviceid status http method body disableredirects header tcp tcpusetls udp ' +
    'tlsservername tlsskipverify grpc grpcusetls h2ping h2pingusetls aliasnode aliasservice interval timeout ttl ' +
    'deregistercriticalserviceafter successbeforepassing failuresbeforewarning failuresbeforecritical outputmaxsize'
  ).split(' '),
);

/** Returns the reasons why an app may not have this check, each prefixed with its field. */
function checkProblems(fields: Readonly<Record<string, unknown>>): string[] {
  const forbidden = Object.entries(fields).flatMap(([field, value]) =>
    ALLOWED_CHECK_FIELDS.has(field) || isZeroValue(value)
      ? []
      : [
          `${field}: is not allowed because it would run on the node${FORBIDDEN_FIELD_HINTS[field] ? ` (${FORBIDDEN_FIELD_HINTS[field]})` : ''}`,
        ],
  );
  const targetProblems = ['http', 'tcp', 'udp', 'grpc', 'h2ping'].flatMap((kind) => {
    const target = fields[kind];
    const problem = target ? checkTargetProblem(String(target)) : undefined;
    return problem === undefined ? [] : [`${kind}: ${problem}`];
  });
  const { method, header, disableredirects } = fields;
  return [
    ...forbidden,
    ...targetProblems,
    ...(method && method !== 'GET' && method !== 'HEAD' && !disableredirects
      ? [
          `method: ${method} requires "disable_redirects": true, because a redirect could send the request to the node itself`,
        ]
      : []),
    ...Object.keys(header ?? {}).flatMap((name) =>
      /^x-consul-/i.test(name) ? [`header.${name}: is reserved for Consul`] : [],
    ),
  ];
}

/** The allowed fields of a sidecar service. Checks are not among them. */
const ALLOWED_SIDECAR_FIELDS = new Set(
  'id name kind port ports address taggedaddresses tags meta weights proxy locality enabletagoverride'.split(
    ' ',
  ),
);

/** These fields reach the agent without normalization, so every spelling must be checked. */
function connectProblems(connect: object = {}): string[] {
  return Object.entries(connect).flatMap(([key, value]) => {
    const name = normalizeConsulField(key);
    if (name === 'native') return [];
    if (name !== 'sidecarservice') return [`connect.${key}: is not a known field`];
    return Object.keys(value ?? {})
      .filter((field) => !ALLOWED_SIDECAR_FIELDS.has(normalizeConsulField(field)))
      .map((field) => `connect.${key}.${field}: is not allowed in a sidecar service`);
  });
}

/**
 * Validates a service.json before anything is stopped. It rejects a definition that Consul's agent
 * would reject, and one that would make the agent do more than check the app's health. Errors that
 * depend on the agent's own version or settings appear at registration.
 * @param isOld skips the second rule, for a release that has already run and may predate it
 * @throws CoveyError `invalid`, listing all problems
 */
export function assertServiceJson(source: string, { isOld = false } = {}): void {
  const result = service.safeParse(parseServiceJson(source).body);
  if (!result.success) throw serviceJsonSchemaError(result.error);
  if (isOld) return;
  const { check: one, checks = [], connect } = result.data;
  const problems = [
    ...(one ? checkProblems(one).map((problem) => `check.${problem}`) : []),
    ...checks.flatMap((each, index) => checkProblems(each).map((problem) => `checks.${index}.${problem}`)),
    ...connectProblems(connect),
  ];
  if (problems.length > 0)
    throw new CoveyError(
      'invalid',
      joinSentences([`service.json has settings that are not allowed: ${problems.join('; ')}`]),
      { hint: 'Correct these settings. See docs/reference/consul-checks.md, "Custom service definition".' },
    );
}

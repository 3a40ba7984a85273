import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { faultOfAsked } from '../lib/node-ports.ts';
import { joinSentences } from '../lib/output-block.ts';
import { fromServiceJson, malformed, plainKey } from './registration.ts';

const text = z.string().optional();
const texts = z.array(z.string()).optional();
const flag = z.boolean().optional();
const whole = z.int().optional();
const object = z.record(z.string(), z.unknown()).optional();

/** As Go reads it; Consul takes numbers too, of nanoseconds. */
const DURATION = /^[+-]?(0|((\d+\.?\d*|\.\d+)(ns|us|µs|ms|s|m|h))+)$/;
const isDuration = (value: unknown) => typeof value === 'number' || DURATION.test(String(value));
const duration = z.unknown().refine(isDuration, 'must be a duration such as "60s"').optional();

const isAboveZero = (value: unknown) =>
  typeof value === 'number' ? value > 0 : /^[^-]*[1-9]/.test(String(value ?? ''));

/** What the agent asks itself, again and again. */
const ASKED = ['http', 'tcp', 'udp', 'grpc', 'h2ping', 'osservice', 'args', 'scriptargs'] as const;
const ALIAS = ['aliasnode', 'aliasservice'] as const;

/** All fields that any version of Consul knows, since which one runs the agent alone can tell. */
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
    successbeforepassing: whole,
    failuresbeforewarning: whole,
    failuresbeforecritical: whole,
    outputmaxsize: z.int().nonnegative().optional(),
    proxyhttp: text,
    proxygrpc: text,
  })
  .superRefine((fields, context) => {
    const refuse = (message: string, ...path: string[]) =>
      context.addIssue({ code: 'custom', path, message });
    const asked = ASKED.find((kind) => (fields[kind]?.length ?? 0) > 0);
    const alias = ALIAS.find((kind) => fields[kind]);
    const hasInterval = isAboveZero(fields.interval);
    const hasTtl = isAboveZero(fields.ttl);
    const { interval } = fields;
    if (asked && !hasInterval && (interval === undefined || isDuration(interval)))
      refuse(
        `${interval === undefined ? 'is required' : 'must be greater than 0'}, for example "60s"`,
        'interval',
      );
    if (hasTtl && (asked || alias || hasInterval))
      refuse(`cannot be combined with ${asked ?? alias ?? 'interval'}`, 'ttl');
    if (asked && alias) refuse(`a check cannot have both ${asked} and ${alias}`);
    if (!asked && !alias && !hasTtl) refuse('a check needs http, tcp, grpc, args or ttl');
  });

/** As in Go, where what is not given is 0, false or empty. */
const isNothing = (value: unknown): boolean =>
  typeof value === 'object' && value !== null
    ? Object.values(value).every(isNothing)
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
  port: whole,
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
  // The agent takes an empty one for none.
  check: z.preprocess((one) => (isNothing(one) ? undefined : one), check.optional()),
  checks: z.array(check).optional(),
});

const OWN_HEALTH = 'use a container healthcheck or an HTTP check';

/** What an agent would do for whoever writes the file, on the node and as the node. */
const CLOSED: Readonly<Record<string, string>> = {
  args: OWN_HEALTH,
  scriptargs: OWN_HEALTH,
  shell: OWN_HEALTH,
  dockercontainerid: OWN_HEALTH,
  osservice: OWN_HEALTH,
  proxyhttp: 'use http',
  proxygrpc: 'use grpc',
};

/** What a check may say: where it asks is judged besides, and all else says how. */
const SAFE = new Set(
  (
    'checkid name notes namespace partition serviceid status http method body disableredirects header tcp tcpusetls udp ' +
    'tlsservername tlsskipverify grpc grpcusetls h2ping h2pingusetls aliasnode aliasservice interval timeout ttl ' +
    'deregistercriticalserviceafter successbeforepassing failuresbeforewarning failuresbeforecritical outputmaxsize'
  ).split(' '),
);

/** Why Consul's agent may not make this check for an app: each fault behind its field. */
function faultsOfCheck(fields: Readonly<Record<string, unknown>>): string[] {
  const closed = Object.entries(fields).flatMap(([field, value]) =>
    SAFE.has(field) || isNothing(value)
      ? []
      : [
          `${field}: is not allowed because it would run on the node${CLOSED[field] ? ` (${CLOSED[field]})` : ''}`,
        ],
  );
  const asked = ['http', 'tcp', 'udp', 'grpc', 'h2ping'].flatMap((kind) => {
    const target = fields[kind];
    const fault = target ? faultOfAsked(String(target)) : undefined;
    return fault === undefined ? [] : [`${kind}: ${fault}`];
  });
  const { method, header, disableredirects } = fields;
  return [
    ...closed,
    ...asked,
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

/** Of a sidecar, a service that another one brings: all but checks. */
const SIDECAR = new Set(
  'id name kind port ports address taggedaddresses tags meta weights proxy locality enabletagoverride'.split(
    ' ',
  ),
);

/** Fields go to the agent as they are written, so each spelling of each is looked at. */
function faultsOfConnect(connect: object = {}): string[] {
  return Object.entries(connect).flatMap(([key, value]) => {
    const name = plainKey(key);
    if (name === 'native') return [];
    if (name !== 'sidecarservice') return [`connect.${key}: is not a known field`];
    return Object.keys(value ?? {})
      .filter((field) => !SIDECAR.has(plainKey(field)))
      .map((field) => `connect.${key}.${field}: is not allowed in a sidecar service`);
  });
}

/**
 * Refuses a service.json that Consul's agent would refuse, before anything is stopped, or by which
 * it would do more for an app than look. What only the agent knows it says at the registration.
 * @param isOld the release ran already, before there was the second rule, which is not applied
 * @throws CoveyError `invalid`, naming everything that is wrong
 */
export function assertServiceJson(source: string, { isOld = false } = {}): void {
  const result = service.safeParse(fromServiceJson(source).body);
  if (!result.success) throw malformed(result.error);
  if (isOld) return;
  const { check: one, checks = [], connect } = result.data;
  const faults = [
    ...(one ? faultsOfCheck(one).map((fault) => `check.${fault}`) : []),
    ...checks.flatMap((each, index) => faultsOfCheck(each).map((fault) => `checks.${index}.${fault}`)),
    ...faultsOfConnect(connect),
  ];
  // What Consul's agent may not do for an app, each with its path.
  if (faults.length > 0)
    throw new CoveyError(
      'invalid',
      joinSentences([`service.json has settings that are not allowed: ${faults.join('; ')}`]),
      { hint: 'Correct these settings. See docs/guides/health-checks.md, "Custom service definition".' },
    );
}

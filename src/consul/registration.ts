import { createHash } from 'node:crypto';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import type { ConsulClient } from './client.ts';

interface HttpCheck {
  url: string;
  intervalSeconds: number;
  /** For sites of an internal CA, which the agent does not know. */
  tlsSkipVerify?: boolean;
}

/** A service as covey describes it; of the checks all must pass. */
interface ServiceSpec {
  id: string;
  name: string;
  checks: readonly HttpCheck[];
}

/** A service as Consul's agent API takes it, from an app's own `service.json`. */
export interface ServiceDefinition {
  id: string;
  name: string;
  /** Consul's fields, named in lower case without `_` (Consul does not look at the case). */
  body: Record<string, unknown>;
}

/** A service of the local agent. `app`: the one that registered it through covey. */
interface RegisteredService {
  id: string;
  name: string;
  app?: string;
  /**
   * Whether it was registered by the token of now: by that the agent tells the others of its state,
   * and they refuse another one.
   */
  isCurrent: boolean;
}

/** The services of the local agent. Errors: also `invalid`, where it refuses a definition. */
export interface Registration {
  /** Registers, or replaces what has that ID. `app` marks it, to be found again by. */
  register(service: ServiceSpec | ServiceDefinition, app: string, signal?: AbortSignal): Promise<void>;
  /** Takes it from the agent, with its checks; an ID that is not there is fine. */
  deregister(id: string, signal?: AbortSignal): Promise<void>;
  registered(signal?: AbortSignal): Promise<RegisteredService[]>;
}

// Only letters, digits, `-` and `_` are allowed in the keys of a service's meta data.
const APP = 'covey_app';
const TOKEN = 'covey_token';
const CHECK_TIMEOUT_S = 10;

const servicesSchema = z.record(
  z.string(),
  z.object({ ID: z.string(), Service: z.string(), Meta: z.record(z.string(), z.string()).nullish() }),
);

export function createRegistration(consul: ConsulClient): Registration {
  const { service: agent } = consul.raw.agent;

  /** Tells tokens apart, and tells nobody the token. */
  function mark(): string {
    const token = consul.token();
    return token === undefined ? '' : createHash('sha256').update(token).digest('hex').slice(0, 12);
  }

  const register: Registration['register'] = async (service, app, signal) => {
    const body = 'body' in service ? service.body : describe(service);
    const by = mark();
    const meta = { ...asObject(body.meta), [APP]: app, ...(by && { [TOKEN]: by }) };
    const marked = { ...body, meta };
    // The library drops fields that it does not know (weights, a check's id, …). Without that
    // parameter the checks of an earlier registration would stay.
    const query = { 'replace-existing-checks': 'true' };
    try {
      await consul.putJson('/agent/service/register', marked, { query, signal });
    } catch (thrown) {
      throw 'body' in service ? asRefusal(thrown) : thrown;
    }
  };

  const deregister: Registration['deregister'] = async (id, signal) => {
    try {
      await consul.call((o) => agent.deregister({ ...o, id }), { signal });
    } catch (error) {
      // Consul 1.8 answers 500 "Unknown service", later ones 404.
      if (error instanceof CoveyError && /unknown service/i.test(error.message)) return;
      throw error;
    }
  };

  const registered: Registration['registered'] = async (signal) => {
    const { body } = await consul.call((o) => agent.list(o as never), { signal });
    const by = mark();
    return Object.values(servicesSchema.parse(body)).map(({ ID, Service, Meta }) => {
      const app = Meta?.[APP];
      const isCurrent = (Meta?.[TOKEN] ?? '') === by;
      return { id: ID, name: Service, isCurrent, ...(app === undefined ? {} : { app }) };
    });
  };

  return { register, deregister, registered };
}

/** What its settings forbid, scripts for one, the agent answers with 500, as if it could not. */
function asRefusal(thrown: unknown): unknown {
  const { message, cause } = asCoveyError(thrown);
  if (!/\bdisabled on this agent\b/.test(message)) return thrown;
  return new CoveyError(
    'invalid',
    `The configuration of the Consul agent does not allow this service definition: ${message}`,
    {
      cause,
      hint: 'Check `enable_script_checks` in the Consul configuration.',
    },
  );
}

function describe({ id, name, checks }: ServiceSpec): Record<string, unknown> {
  return {
    id,
    name,
    checks: checks.map(({ url, intervalSeconds, tlsSkipVerify }, i) => ({
      checkid: `${id}:${i + 1}`,
      name: `HTTP ${url}`,
      http: url,
      interval: `${intervalSeconds}s`,
      timeout: `${Math.min(CHECK_TIMEOUT_S, intervalSeconds)}s`,
      ...(tlsSkipVerify ? { tlsskipverify: true } : {}),
    })),
  };
}

const checkSchema = z
  .record(z.string(), z.unknown())
  .transform(plainKeys)
  // A configuration file calls it `id`, the API does not.
  .transform(({ id, ...rest }) => (id === undefined ? rest : { checkid: id, ...rest }));
const definitionSchema = z
  .record(z.string(), z.unknown())
  .transform(plainKeys)
  .pipe(
    z.looseObject({
      name: z.string().min(1),
      id: z.string().min(1).optional(),
      check: checkSchema.optional(),
      checks: z.array(checkSchema).optional(),
    }),
  );

/** Names everything that is wrong. */
export function malformed(error: z.ZodError): CoveyError {
  const issues = error.issues.map(({ path, message }) => `${path.join('.') || 'top level'}: ${message}`);
  return noDefinition(issues.join('; '), error);
}

function noDefinition(why: string, cause?: unknown): CoveyError {
  const message = joinSentences([`service.json is not a valid Consul service definition: ${why}`]);
  return new CoveyError('invalid', message, {
    cause,
    hint: 'Use the form `{"service": {"name": "foo", "checks": [{"http": "http://…", "interval": "60s"}]}}`.',
  });
}

/**
 * An app's `service.json`, plain or as in a configuration file, `{"service": {…}}`. What the agent
 * would refuse of it `assertServiceJson` says. Throws `invalid`, naming what is wrong.
 */
export function fromServiceJson(text: string): ServiceDefinition {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    throw noDefinition(`invalid JSON (${(error as Error).message})`, error);
  }
  const outer = asObject(parsed);
  if ('services' in outer)
    throw noDefinition('"services" is not supported because an app registers only one service');
  const result = definitionSchema.safeParse(outer.service ?? parsed);
  if (!result.success) throw malformed(result.error);
  const { name, id = name, ...rest } = result.data;
  return { id, name, body: { ...rest, id, name } };
}

const KINDS = ['http', 'tcp', 'udp', 'grpc', 'args', 'ttl', 'aliasservice', 'aliasnode'];

/** What each check asks: `http http://…`; its name where it is of no kind that we know. */
export function checkTitles({ body }: ServiceDefinition): string[] {
  const checks = [body.check, ...(Array.isArray(body.checks) ? body.checks : [])];
  return checks
    .filter((check) => check !== undefined)
    .map((each) => {
      const check = asObject(each);
      const kind = KINDS.find((one) => one in check);
      return kind === undefined
        ? String(check.name ?? 'a check')
        : `${kind} ${[check[kind]].flat().join(' ')}`;
    });
}

/**
 * The definition as one of this app's alone, by its ID and those of its checks: two branches of one
 * repository bring the same service.json, and on one agent the second would replace the first.
 */
export function ownedBy(definition: ServiceDefinition, app: string): ServiceDefinition {
  const own = (check: unknown) => {
    const { checkid, ...rest } = asObject(check);
    return checkid === undefined ? rest : { ...rest, checkid: `${app}:${checkid}` };
  };
  const { check, checks } = definition.body;
  const body = {
    ...definition.body,
    id: app,
    ...(check === undefined ? {} : { check: own(check) }),
    ...(Array.isArray(checks) ? { checks: checks.map(own) } : {}),
  };
  return { id: app, name: definition.name, body };
}

/** One spelling for `tls_skip_verify` and `TLSSkipVerify`. */
export const plainKey = (key: string): string => key.replaceAll('_', '').toLowerCase();

/** An object by these. A value of null is none. */
function plainKeys(fields: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(fields)
      .filter(([, value]) => value !== null)
      .map(([key, value]) => [plainKey(key), value]),
  );
}

function asObject(value: unknown): Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? { ...value } : {};
}

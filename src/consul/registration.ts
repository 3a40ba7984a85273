import { createHash } from 'node:crypto';
import { z } from 'zod';
import {
  CHECK_PROOF_HEADER,
  type CheckProofKey,
  checkedAddressOf,
  checkProofFor,
} from '../lib/check-proof.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { asObject } from '../lib/json.ts';
import { joinSentences } from '../lib/output-block.ts';
import type { ConsulClient } from './client.ts';

interface HttpCheck {
  url: string;
  intervalSeconds: number;
  /** Needed for certificates from an internal CA, which the agent does not trust. */
  tlsSkipVerify?: boolean;
}

/** A service that covey generates. It is healthy only if all of its checks pass. */
interface ServiceSpec {
  id: string;
  name: string;
  checks: readonly HttpCheck[];
}

/** A service from an app's own `service.json`, in the format of Consul's agent API. */
export interface ServiceDefinition {
  id: string;
  name: string;
  /** Consul's fields, in lower case and without `_`. Consul ignores the case of field names. */
  body: Record<string, unknown>;
}

/** A service of the local agent. `app` is set if covey registered the service for an app. */
interface RegisteredService {
  id: string;
  name: string;
  app?: string;
  /**
   * Whether the service was registered with the current token. The agent syncs a service's state
   * with the token that registered it, and the servers reject any other token than the current one.
   */
  isCurrent: boolean;
}

/**
 * Manages the local agent's services. Errors include `invalid` if the agent rejects a definition.
 */
export interface ServiceRegistry {
  /** Registers a service, or replaces the one with the same ID. It is labeled with `app`. */
  register(service: ServiceSpec | ServiceDefinition, app: string, signal?: AbortSignal): Promise<void>;
  /** Removes a service and its checks. An unknown ID is not an error. */
  deregister(id: string, signal?: AbortSignal): Promise<void>;
  registered(signal?: AbortSignal): Promise<RegisteredService[]>;
}

// The keys of service metadata may contain only letters, digits, `-` and `_`.
const APP_META_KEY = 'covey_app';
const TOKEN_META_KEY = 'covey_token';
const CHECK_TIMEOUT_S = 10;

const servicesSchema = z.record(
  z.string(),
  z.object({ ID: z.string(), Service: z.string(), Meta: z.record(z.string(), z.string()).nullish() }),
);

/** @param proofKey lets the HTTP checks pass the protection of the app's sites */
export function createServiceRegistry(consul: ConsulClient, proofKey?: CheckProofKey): ServiceRegistry {
  const { service: agent } = consul.raw.agent;

  /** Identifies the current token and key without revealing them. */
  function tokenFingerprint(): string {
    const secrets = `${consul.token() ?? ''}${proofKey?.() ?? ''}`;
    return secrets === '' ? '' : createHash('sha256').update(secrets).digest('hex').slice(0, 12);
  }

  const register: ServiceRegistry['register'] = async (service, app, signal) => {
    const body = 'body' in service ? service.body : toAgentDefinition(service);
    const fingerprint = tokenFingerprint();
    const meta = {
      ...asObject(body.meta),
      [APP_META_KEY]: app,
      ...(fingerprint && { [TOKEN_META_KEY]: fingerprint }),
    };
    const labeled = { ...(proofKey ? withCheckProofs(body, proofKey()) : body), meta };
    // The library is bypassed because it drops fields that it does not support, such as weights and
    // check IDs. Without this parameter, the checks of an earlier registration would remain.
    const query = { 'replace-existing-checks': 'true' };
    try {
      await consul.putJson('/agent/service/register', labeled, { query, signal });
    } catch (thrown) {
      throw 'body' in service ? asInvalidDefinition(thrown) : thrown;
    }
  };

  const deregister: ServiceRegistry['deregister'] = async (id, signal) => {
    try {
      await consul.call((o) => agent.deregister({ ...o, id }), { signal });
    } catch (error) {
      // Consul 1.8 responds with 500 "Unknown service", and later versions with 404.
      if (error instanceof CoveyError && /unknown service/i.test(error.message)) return;
      throw error;
    }
  };

  const registered: ServiceRegistry['registered'] = async (signal) => {
    const { body } = await consul.call((o) => agent.list(o as never), { signal });
    const fingerprint = tokenFingerprint();
    return Object.values(servicesSchema.parse(body)).map(({ ID, Service, Meta }) => {
      const app = Meta?.[APP_META_KEY];
      const isCurrent = (Meta?.[TOKEN_META_KEY] ?? '') === fingerprint;
      return { id: ID, name: Service, isCurrent, ...(app === undefined ? {} : { app }) };
    });
  };

  return { register, deregister, registered };
}

/** Returns a definition whose HTTP checks prove that they come from the cluster. */
function withCheckProofs(body: Record<string, unknown>, key: string): Record<string, unknown> {
  const withProof = (check: unknown) => {
    const { http, header } = asObject(check);
    const url = typeof http === 'string' ? URL.parse(http) : null;
    if (url === null) return check;
    const proof = checkProofFor(key, checkedAddressOf(url));
    return { ...asObject(check), header: { ...asObject(header), [CHECK_PROOF_HEADER]: [proof] } };
  };
  const { check, checks } = body;
  return {
    ...body,
    ...(check !== undefined && { check: withProof(check) }),
    ...(Array.isArray(checks) && { checks: checks.map(withProof) }),
  };
}

/**
 * The agent responds with 500 if its settings forbid a definition, for example a script check. This
 * turns the resulting `unavailable` into `invalid`.
 */
function asInvalidDefinition(thrown: unknown): unknown {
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

function toAgentDefinition({ id, name, checks }: ServiceSpec): Record<string, unknown> {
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
  .transform(normalizeFields)
  // The field is `id` in a configuration file, but `checkid` in the API.
  .transform(({ id, ...rest }) => (id === undefined ? rest : { checkid: id, ...rest }));
const definitionSchema = z
  .record(z.string(), z.unknown())
  .transform(normalizeFields)
  .pipe(
    z.looseObject({
      name: z.string().min(1),
      id: z.string().min(1).optional(),
      check: checkSchema.optional(),
      checks: z.array(checkSchema).optional(),
    }),
  );

/** Returns an error that lists all validation issues. */
export function serviceJsonSchemaError(error: z.ZodError): CoveyError {
  const issues = error.issues.map(({ path, message }) => `${path.join('.') || 'top level'}: ${message}`);
  return invalidDefinitionError(issues.join('; '), error);
}

function invalidDefinitionError(why: string, cause?: unknown): CoveyError {
  const message = joinSentences([`service.json is not a valid Consul service definition: ${why}`]);
  return new CoveyError('invalid', message, {
    cause,
    hint: 'Use the form `{"service": {"name": "foo", "checks": [{"http": "http://…", "interval": "60s"}]}}`.',
  });
}

/**
 * Parses an app's `service.json`, which is either a plain definition or wrapped as in a
 * configuration file: `{"service": {…}}`. Use `assertServiceJson` to check whether the agent would
 * accept it. Errors: `invalid`, with the cause.
 */
export function parseServiceJson(text: string): ServiceDefinition {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    throw invalidDefinitionError(`invalid JSON (${(error as Error).message})`, error);
  }
  const outer = asObject(parsed);
  if ('services' in outer)
    throw invalidDefinitionError('"services" is not supported because an app registers only one service');
  const result = definitionSchema.safeParse(outer.service ?? parsed);
  if (!result.success) throw serviceJsonSchemaError(result.error);
  const { name, id = name, ...rest } = result.data;
  return { id, name, body: { ...rest, id, name } };
}

const CHECK_KINDS = ['http', 'tcp', 'udp', 'grpc', 'args', 'ttl', 'aliasservice', 'aliasnode'];

/**
 * Describes each check by its kind and target (`http http://…`), or by its name if the kind is not
 * recognized.
 */
export function describeServiceChecks({ body }: ServiceDefinition): string[] {
  const checks = [body.check, ...(Array.isArray(body.checks) ? body.checks : [])];
  return checks
    .filter((check) => check !== undefined)
    .map((each) => {
      const check = asObject(each);
      const kind = CHECK_KINDS.find((one) => one in check);
      return kind === undefined
        ? String(check.name ?? 'a check')
        : `${kind} ${[check[kind]].flat().join(' ')}`;
    });
}

/** Returns the URLs of the HTTP checks in a `service.json`, which may be empty. Errors: `invalid`. */
export function serviceCheckUrls(text: string): string[] {
  const checks = text === '' ? [] : describeServiceChecks(parseServiceJson(text));
  return checks.flatMap((check) => /^http (.*)/.exec(check)?.[1] ?? []);
}

/**
 * Scopes the IDs of the service and its checks to `app`. Two branches of a repository have the same
 * service.json, so on one agent the second would otherwise replace the first.
 */
export function scopeServiceToApp(definition: ServiceDefinition, app: string): ServiceDefinition {
  const scopeCheck = (check: unknown) => {
    const { checkid, ...rest } = asObject(check);
    return checkid === undefined ? rest : { ...rest, checkid: `${app}:${checkid}` };
  };
  const { check, checks } = definition.body;
  const body = {
    ...definition.body,
    id: app,
    ...(check === undefined ? {} : { check: scopeCheck(check) }),
    ...(Array.isArray(checks) ? { checks: checks.map(scopeCheck) } : {}),
  };
  return { id: app, name: definition.name, body };
}

/** Normalizes a field name, so that `tls_skip_verify` equals `TLSSkipVerify`. */
export const normalizeConsulField = (key: string): string => key.replaceAll('_', '').toLowerCase();

/** Normalizes the keys of an object, and drops fields whose value is null. */
function normalizeFields(fields: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(fields)
      .filter(([, value]) => value !== null)
      .map(([key, value]) => [normalizeConsulField(key), value]),
  );
}

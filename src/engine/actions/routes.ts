import { z } from 'zod';
import { type AppRecord, parseRecord } from '../../app/record.ts';
import { parseServiceJson, type ServiceRegistry, scopeServiceToApp } from '../../consul/registration.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { createWarning } from '../../lib/warnings.ts';
import { defineNodeStep } from './kind.ts';

interface CheckDeps {
  /** Validates an app's routes with this node's proxies. Errors: `invalid`. */
  checkRoutes(name: string, record: AppRecord, signal: AbortSignal): Promise<void>;
}

/**
 * Copies another node's certificates for the hosts, and returns the outcome for each one that it
 * has. Errors: `failed`, `refused` if the node does not share certificates, `unavailable`.
 */
export type CopyCertificatesFromNode = (
  node: string,
  hosts: readonly string[],
  signal: AbortSignal,
) => Promise<{ host: string; issuer: string; outcome: string }[]>;

interface RegisterDeps {
  registration: ServiceRegistry;
  /** Sites use certificates of the cluster's own CA, which the Consul agent does not trust. */
  internalCertificates: boolean;
}

/** The interval between two Consul checks of a site. */
const CHECK_INTERVAL_SECONDS = 60;

/** Validates the app's routes with this node's Caddy and HAProxy. */
export const checkStep = defineNodeStep({
  schema: z.object({ kind: z.literal('check'), name: z.string(), record: z.string() }),
  run: async ({ checkRoutes }: CheckDeps, { name, record }, { signal }) =>
    checkRoutes(name, parseRecord(name, record), signal),
  undo: null,
});

/**
 * Copies the hosts' certificates and keys from the Caddy of `node`. If that node cannot provide
 * any, the move continues, because Caddy obtains new ones. The step fails if the node is
 * unreachable, because the next steps need it too.
 */
export const certificatesStep = defineNodeStep({
  schema: z.object({ kind: z.literal('certificates'), node: z.string(), hosts: z.array(z.string()) }),
  light: true,
  skipsUndo: true,
  run: async (
    { copyCertificatesFromNode }: { copyCertificatesFromNode: CopyCertificatesFromNode },
    { node, hosts },
    { signal, report },
  ) => {
    try {
      const copied = await copyCertificatesFromNode(node, hosts, signal);
      for (const { host, issuer, outcome } of copied) report(`${host} (${issuer}): ${outcome}`);
      if (copied.length === 0) report(`${node} has no certificates for the app`);
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code !== 'failed' && code !== 'refused') throw thrown;
      report(`cannot copy the certificates: ${message}`);
    }
  },
  // Caddy ignores certificates without a site, and a copy never replaces one that expires later.
  undo: null,
});

const registerResult = z.object({ refused: z.string().optional() });

/**
 * Registers the app with this node's Consul agent, with a check for each URL. Deregisters it if
 * `urls` is null. A `definition`, the text of a service.json, replaces the URLs. If the agent
 * rejects it, the URLs are used, because checks must never stop an app.
 *
 * Undo: does the same with `before`. Result: `registerResult`.
 */
export const registerStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('register'),
    name: z.string(),
    urls: z.array(z.string()).nullable(),
    definition: z.string(),
    before: z.array(z.string()).nullable(),
    definitionBefore: z.string(),
  }),
  light: true,
  run: async (deps: RegisterDeps, { name, urls, definition, definitionBefore }, { signal }) => {
    const refused = await registerChecks(deps, name, { urls, definition }, signal);
    await removeLegacyService(deps, name, definition || definitionBefore, signal);
    return { refused };
  },
  undo: async (deps, { name, before, definitionBefore }, _result, { signal }) => {
    await registerChecks(deps, name, { urls: before, definition: definitionBefore }, signal);
  },
  warnings: (result, node) => {
    const refused = registerResult.safeParse(result).data?.refused;
    if (refused === undefined) return [];
    const message = joinSentences([
      `Consul rejected service.json, so it checks the app's URLs instead: ${refused}`,
    ]);
    return [createWarning('service-json-rejected', { node, message })];
  },
});

/** Registers the app like the `register` step. Returns the reason if `definition` is rejected. */
export async function registerChecks(
  { registration, internalCertificates }: RegisterDeps,
  name: string,
  { urls, definition }: { urls: readonly string[] | null; definition: string },
  signal: AbortSignal,
): Promise<string | undefined> {
  if (urls === null) {
    await registration.deregister(name, signal);
    return undefined;
  }
  let refused: string | undefined;
  if (definition !== '') {
    try {
      await registration.register(scopeServiceToApp(parseServiceJson(definition), name), name, signal);
      return undefined;
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code !== 'invalid') throw thrown;
      refused = message;
    }
  }
  const checks = urls.map((url) => ({
    url,
    intervalSeconds: CHECK_INTERVAL_SECONDS,
    tlsSkipVerify: internalCertificates,
  }));
  await registration.register({ id: name, name, checks }, name, signal);
  return refused;
}

/**
 * Removes the service that covey's predecessor registered from a service.json. It has the file's
 * own ID and no app marker.
 */
async function removeLegacyService(
  { registration }: RegisterDeps,
  name: string,
  definition: string,
  signal: AbortSignal,
): Promise<void> {
  if (definition === '') return;
  const { id } = parseServiceJson(definition);
  const services = await registration.registered(signal);
  const isLegacy = id !== name && services.some((each) => each.id === id && each.app === undefined);
  if (isLegacy) await registration.deregister(id, signal);
}

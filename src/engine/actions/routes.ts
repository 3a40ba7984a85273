import { z } from 'zod';
import { type AppRecord, parseRecord } from '../../app/record.ts';
import { fromServiceJson, ownedBy, type Registration } from '../../consul/registration.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { createWarning } from '../../lib/warnings.ts';
import { onNode } from './kind.ts';

interface CheckDeps {
  /** Validates an app's routes with this node's proxies. Errors: `invalid`. */
  checkRoutes(name: string, record: AppRecord, signal: AbortSignal): Promise<void>;
}

/**
 * Copies another node's certificates for the hosts, and returns the outcome for each one that it
 * has. Errors: `failed`, `refused` if the node does not share certificates, `unavailable`.
 */
export type TakeCertificates = (
  node: string,
  hosts: readonly string[],
  signal: AbortSignal,
) => Promise<{ host: string; issuer: string; outcome: string }[]>;

interface RegisterDeps {
  registration: Registration;
  /** Sites use certificates of the cluster's own CA, which the Consul agent does not trust. */
  internalCertificates: boolean;
}

/** Seconds between two checks of a site. */
const CHECK_INTERVAL = 60;

/** Lets the node's own Caddy and HAProxy judge the app's part of the configuration. */
export const check = onNode({
  schema: z.object({ kind: z.literal('check'), name: z.string(), record: z.string() }),
  run: async ({ checkRoutes }: CheckDeps, { name, record }, { signal }) =>
    checkRoutes(name, parseRecord(name, record), signal),
  undo: null,
});

/**
 * Takes certificates of these hosts, with their keys, from the Caddy of `node`. Where that has none
 * to give the app moves all the same, since Caddy gets new ones; but not where it does not answer,
 * which the next steps need as well.
 */
export const certificates = onNode({
  schema: z.object({ kind: z.literal('certificates'), node: z.string(), hosts: z.array(z.string()) }),
  light: true,
  optional: true,
  run: async (
    { takeCertificates }: { takeCertificates: TakeCertificates },
    { node, hosts },
    { signal, report },
  ) => {
    try {
      const taken = await takeCertificates(node, hosts, signal);
      for (const { host, issuer, outcome } of taken) report(-1, `${host} (${issuer}): ${outcome}`);
      if (taken.length === 0) report(-1, `${node} has no certificates for the app`);
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code !== 'failed' && code !== 'refused') throw thrown;
      report(-1, `cannot copy the certificates: ${message}`);
    }
  },
  // Caddy looks at none that it has no site for, and never replaces what ends later.
  undo: null,
});

const registerResult = z.object({ refused: z.string().optional() });

/**
 * Registers the app with Consul's agent here, with a check of each URL (null: takes it away). A
 * `definition`, the text of a service.json, stands in for the URLs, unless the agent refuses it: no
 * app is stopped for its checks. Undo: the same with `before`. Result: `registerResult`.
 */
export const register = onNode({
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
    await clearOriginal(deps, name, definition || definitionBefore, signal);
    return { refused };
  },
  undo: async (deps, { name, before, definitionBefore }, _result, { signal }) => {
    await registerChecks(deps, name, { urls: before, definition: definitionBefore }, signal);
  },
  // A peer of version 0.1.0 may give none.
  warnings: (result, node) => {
    const refused = registerResult.safeParse(result).data?.refused;
    if (refused === undefined) return [];
    const message = joinSentences([
      `Consul rejected service.json, so it checks the app's URLs instead: ${refused}`,
    ]);
    return [createWarning('service-json-rejected', { node, message })];
  },
});

/** As the action `register`. Gives why the agent refuses the definition, where it does. */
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
      await registration.register(ownedBy(fromServiceJson(definition), name), name, signal);
      return undefined;
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code !== 'invalid') throw thrown;
      refused = message;
    }
  }
  const checks = urls.map((url) => ({
    url,
    intervalSeconds: CHECK_INTERVAL,
    tlsSkipVerify: internalCertificates,
  }));
  await registration.register({ id: name, name, checks }, name, signal);
  return refused;
}

/** The original registered a service.json as it was: under another ID, without a mark. */
async function clearOriginal(
  { registration }: RegisterDeps,
  name: string,
  definition: string,
  signal: AbortSignal,
): Promise<void> {
  if (definition === '') return;
  const { id } = fromServiceJson(definition);
  const services = await registration.registered(signal);
  const isLeft = id !== name && services.some((each) => each.id === id && each.app === undefined);
  if (isLeft) await registration.deregister(id, signal);
}

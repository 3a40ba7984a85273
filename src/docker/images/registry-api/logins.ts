import { join } from 'node:path';
import { z } from 'zod';
import { runCommand } from '../../../lib/command.ts';
import { readIfExists } from '../../../lib/files.ts';
import { readJson } from '../../../lib/json.ts';
import { DOCKER_HUB_HOST, registryApiHost } from '../image-name.ts';

/** The value of a `Basic` header, or an identity token, which only a token service accepts. */
export type RegistryLogin = { basic: string } | { identityToken: string };

const HELPER_TIMEOUT_MS = 10_000;

const configSchema = z.object({
  auths: z
    .record(z.string(), z.object({ auth: z.string().nullish(), identitytoken: z.string().nullish() }))
    .nullish(),
  credHelpers: z.record(z.string(), z.string()).nullish(),
  credsStore: z.string().nullish(),
});

const helperReplySchema = z.object({ Username: z.string(), Secret: z.string() });

async function readConfig(dockerConfig: string | undefined): Promise<z.output<typeof configSchema>> {
  const text = dockerConfig && (await readIfExists(join(dockerConfig, 'config.json')));
  return readJson(text ?? '', configSchema) ?? {};
}

/** The keys of Docker's configuration are hosts or URLs. */
function entryOf<T>(entries: Record<string, T> | null | undefined, host: string): T | undefined {
  const hostOf = (key: string) => registryApiHost(key.replace(/^https?:\/\//, '').replace(/\/.*/, ''));
  return Object.entries(entries ?? {}).find(([key]) => hostOf(key) === host)?.[1];
}

/** Returns the login that `docker login` has stored for a host in `config.json`, if any. */
export async function readStoredLogin(
  dockerConfig: string | undefined,
  host: string,
): Promise<RegistryLogin | undefined> {
  const { auth, identitytoken } = entryOf((await readConfig(dockerConfig)).auths, host) ?? {};
  if (identitytoken) return { identityToken: identitytoken };
  return auth ? { basic: auth } : undefined;
}

/**
 * Returns the login with which Docker pulls from a host, which may come from a credential helper.
 * Errors: those of `runCommand`.
 */
export async function readPullLogin(
  dockerConfig: string | undefined,
  host: string,
  options: { env: Readonly<Record<string, string>>; signal: AbortSignal },
): Promise<RegistryLogin | undefined> {
  const { credHelpers, credsStore } = await readConfig(dockerConfig);
  const helper = entryOf(credHelpers, host) ?? credsStore;
  if (!helper) return await readStoredLogin(dockerConfig, host);
  const { stdout } = await runCommand(`docker-credential-${helper}`, ['get'], {
    ...options,
    input: host === DOCKER_HUB_HOST ? 'https://index.docker.io/v1/' : host,
    // A helper exits with 1 if it has no login for the host.
    accept: [0, 1],
    timeoutMs: HELPER_TIMEOUT_MS,
  });
  const reply = readJson(stdout, helperReplySchema);
  if (!reply?.Secret) return undefined;
  if (reply.Username === '<token>') return { identityToken: reply.Secret };
  return { basic: Buffer.from(`${reply.Username}:${reply.Secret}`).toString('base64') };
}

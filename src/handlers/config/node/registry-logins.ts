import { mkdir, readdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { registrySettingKey, splitSettingKey } from '../../../config/cluster-keys.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { ifExists, readIfExists } from '../../../lib/files.ts';
import { readJson } from '../../../lib/json.ts';
import { setCredentialFile } from './files.ts';

const CONFIG_FILE = 'config.json';

/** The name under which Docker looks up the login for Docker Hub. */
const DOCKER_HUB_SERVER = 'https://index.docker.io/v1/';

const dockerConfigSchema = z.looseObject({
  auths: z.record(z.string(), z.unknown()).nullish(),
  credHelpers: z.record(z.string(), z.string()).nullish(),
  credsStore: z.string().nullish(),
});

/** Returns the contents of `config.json`: empty if it is missing, and undefined if it is invalid. */
export async function readDockerConfig(
  directory: string,
): Promise<z.output<typeof dockerConfigSchema> | undefined> {
  return readJson((await readIfExists(join(directory, CONFIG_FILE)))?.trim() || '{}', dockerConfigSchema);
}

/**
 * Makes `merged` a copy of the node's Docker configuration that also has the cluster's logins,
 * because Docker reads only one directory. Without logins, `merged` has no `config.json` and is unused.
 * @param logins `USER:PASSWORD` by setting key
 */
export async function writeRegistryLogins(
  { own, merged }: { own: string; merged: string },
  logins: ReadonlyMap<string, string>,
): Promise<void> {
  if (logins.size === 0) return await setCredentialFile(join(merged, CONFIG_FILE), undefined);
  const ownConfig = await readDockerConfig(own);
  const config = { ...ownConfig, auths: { ...ownConfig?.auths }, credHelpers: { ...ownConfig?.credHelpers } };
  const overridden = Object.keys({ ...config.auths, ...config.credHelpers }).map(registrySettingKey);
  for (const [key, login] of logins) {
    if (overridden.includes(key)) continue;
    const server = key === 'registry.docker.io' ? DOCKER_HUB_SERVER : splitSettingKey(key).name;
    config.auths[server] = { auth: Buffer.from(login).toString('base64') };
    // An empty helper makes Docker read `auths` instead of the credential store.
    if (config.credsStore) config.credHelpers[server] = '';
  }
  // The other entries are CLI plugins and contexts, for example.
  await mkdir(merged, { recursive: true, mode: 0o700 });
  const skipped = [CONFIG_FILE, 'tenants', ...(await readdir(merged))];
  for (const name of (await ifExists(readdir(own))) ?? [])
    if (!skipped.includes(name)) await symlink(join(own, name), join(merged, name));
  await setCredentialFile(join(merged, CONFIG_FILE), JSON.stringify(config));
  if (ownConfig === undefined)
    throw new CoveyError(
      'invalid',
      `${join(own, CONFIG_FILE)} is invalid, so only the cluster's logins are used.`,
      {
        hint: 'Correct or remove the file.',
      },
    );
}

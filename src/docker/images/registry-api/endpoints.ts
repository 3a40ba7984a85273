import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ifExists } from '../../../lib/files.ts';
import { type AddressScope, isInNetworks, isWithinScope } from '../../../lib/ip-addresses.ts';
import { type ComposeSettings, loginDirectoryOf } from '../../compose/compose.ts';
import { DOCKER_HUB_HOST } from '../image-name.ts';
import type { DockerRegistrySettings } from '../images.ts';
import { resolveHost } from './http.ts';
import { readPullLogin } from './logins.ts';
import { type RegistryEndpoint, registryScopeOf } from './session.ts';

interface EndpointOptions {
  settings: ComposeSettings;
  daemon: DockerRegistrySettings;
  tenant: string | undefined;
  signal: AbortSignal;
}

/** Returns the base URLs that Docker tries for a registry, in order: its mirrors, and the registry. */
export function registryUrlsOf(host: string, { mirrors }: DockerRegistrySettings): URL[] {
  const urls = [...(host === DOCKER_HUB_HOST ? mirrors : []), `https://${host}`];
  return urls.map((url) => new URL(url.replace(/\/*$/, '/')));
}

/** Returns the login and the connection rules for a registry or a mirror. Errors: `unavailable`. */
export async function endpointAt(
  url: URL,
  { settings, daemon, tenant, signal }: EndpointOptions,
): Promise<RegistryEndpoint> {
  const dockerConfig = loginDirectoryOf(settings, tenant);
  const login = await readPullLogin(dockerConfig, url.host, { env: settings.env ?? {}, signal });
  // An operator has chosen the mirrors, for tenants too.
  const isMirror = daemon.mirrors.some((mirror) => new URL(mirror).origin === url.origin);
  const scope = isMirror ? 'loopback' : registryScopeOf(url, tenant, login);
  return {
    url,
    login,
    scope,
    isInsecure: url.protocol === 'http:' || (await isInsecureRegistry(url, scope, daemon)),
    authorities: await readAuthorities(settings.dockerConfig, url.host),
  };
}

async function isInsecureRegistry(
  url: URL,
  scope: AddressScope,
  daemon: DockerRegistrySettings,
): Promise<boolean> {
  if (daemon.insecureHosts.includes(url.host)) return true;
  if (url.host === DOCKER_HUB_HOST) return false;
  return (await resolveHost(url)).every(
    ({ address }) => isWithinScope(address, scope) && isInNetworks(address, daemon.insecureNetworks),
  );
}

/** The peer's container cannot read `/etc/docker/certs.d`, so the operator copies that directory. */
async function readAuthorities(dockerConfig: string | undefined, host: string): Promise<string[]> {
  if (dockerConfig === undefined) return [];
  const directory = join(dockerConfig, 'certs.d', host);
  const names = ((await ifExists(readdir(directory))) ?? []).filter((name) => name.endsWith('.crt'));
  return await Promise.all(names.map((name) => readFile(join(directory, name), 'utf8')));
}

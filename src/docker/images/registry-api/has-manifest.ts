import { parseImageReference } from '../image-name.ts';
import { readStoredLogin } from './logins.ts';
import { openRegistrySession, registryScopeOf } from './session.ts';

const MANIFEST_TYPES = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.docker.distribution.manifest.v2+json',
].join(', ');

/**
 * Returns true if a registry confirms that it has the manifest `NAME@DIGEST`. It uses HEAD, which
 * Docker Hub does not count as a pull; no command of Docker's can do that for a digest. It uses no
 * mirrors, credential helpers or insecure registries, because a backup must not depend on the setup
 * of a node. Errors: those of `RegistrySession`.
 */
export async function hasManifest(
  image: string,
  { tenant, dockerConfig }: { tenant: string | undefined; dockerConfig: string | undefined },
  signal: AbortSignal,
): Promise<boolean> {
  const reference = parseImageReference(image);
  if (reference?.digest === undefined) return false;
  const { host, repository, digest } = reference;
  const url = new URL(`https://${host}/v2/${repository}/manifests/${digest}`);
  const login = await readStoredLogin(dockerConfig, host);
  const send = openRegistrySession(
    { url, login, scope: registryScopeOf(url, tenant, login) },
    repository,
    signal,
  );
  const { status } = await send({ url, method: 'HEAD', headers: { accept: MANIFEST_TYPES } });
  return status === 200;
}

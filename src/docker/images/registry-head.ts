import { join } from 'node:path';
import { z } from 'zod';
import { readIfExists } from '../../lib/files.ts';
import { readJson } from '../../lib/json.ts';

const MANIFEST_TYPES = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.docker.distribution.manifest.v2+json',
].join(', ');

const DOCKER_HUB = { names: ['docker.io', 'index.docker.io'], host: 'registry-1.docker.io' };

const REFERENCE = /^(?<name>[\w.:/-]+?)(?::[\w][\w.-]*)?@(?<digest>sha256:[0-9a-f]{64})$/;

const configSchema = z.object({ auths: z.record(z.string(), z.object({ auth: z.string().optional() })) });

const tokenSchema = z.object({ token: z.string().optional(), access_token: z.string().optional() });

const apiHost = (host: string): string => (DOCKER_HUB.names.includes(host) ? DOCKER_HUB.host : host);

/** Splits `NAME@DIGEST` by Docker's rules. Returns undefined for any other form. */
export function parseDigestReference(image: string) {
  const { name, digest } = REFERENCE.exec(image)?.groups ?? {};
  if (name === undefined || digest === undefined) return undefined;
  const [first = '', ...rest] = name.split('/');
  const hasHost = rest.length > 0 && /[.:]|^localhost$/.test(first);
  const host = hasHost ? apiHost(first) : DOCKER_HUB.host;
  const path = hasHost ? rest.join('/') : name;
  const repository = host === DOCKER_HUB.host && !path.includes('/') ? `library/${path}` : path;
  return { host, repository, digest };
}

/** Returns the header for the credentials that `docker login` stored for a host, if any. */
async function basicAuth(dockerConfig: string | undefined, host: string): Promise<Record<string, string>> {
  const text = dockerConfig && (await readIfExists(join(dockerConfig, 'config.json')));
  const { auths = {} } = readJson(text ?? '', configSchema) ?? {};
  const hostOf = (key: string) => apiHost(key.replace(/^https?:\/\//, '').replace(/\/.*/, ''));
  const auth = Object.entries(auths).find(([key]) => hostOf(key) === host)?.[1].auth;
  return auth ? { authorization: `Basic ${auth}` } : {};
}

/** Requests a pull token from the service that a `Bearer` challenge names. */
async function bearerAuth(
  challenge: string,
  repository: string,
  options: { headers: Record<string, string>; signal: AbortSignal },
): Promise<Record<string, string>> {
  const parameter = (name: string) => new RegExp(`\\b${name}="([^"]*)"`, 'i').exec(challenge)?.[1];
  const url = URL.parse(parameter('realm') ?? '');
  if (url?.protocol !== 'https:') return {};
  const service = parameter('service');
  if (service !== undefined) url.searchParams.set('service', service);
  url.searchParams.set('scope', `repository:${repository}:pull`);
  const response = await fetch(url, { ...options, redirect: 'error' });
  const reply = readJson(await response.text(), tokenSchema);
  const token = reply?.token ?? reply?.access_token;
  return token ? { authorization: `Bearer ${token}` } : {};
}

/**
 * Returns true if a registry confirms that it has the manifest `NAME@DIGEST`. It uses HEAD, which
 * Docker Hub does not count as a pull; no command of Docker's can do that for a digest. Credential
 * helpers and registries without TLS are not supported. Errors: those of `fetch`.
 */
export async function hasManifest(
  image: string,
  dockerConfig: string | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  const reference = parseDigestReference(image);
  if (reference === undefined) return false;
  const { host, repository, digest } = reference;
  const head = (headers: Record<string, string>) =>
    fetch(`https://${host}/v2/${repository}/manifests/${digest}`, {
      method: 'HEAD',
      headers: { accept: MANIFEST_TYPES, ...headers },
      signal,
    });
  let response = await head({});
  if (response.status === 401) {
    const challenge = response.headers.get('www-authenticate') ?? '';
    const headers = await basicAuth(dockerConfig, host);
    const isBearer = /^Bearer\b/i.test(challenge);
    response = await head(isBearer ? await bearerAuth(challenge, repository, { headers, signal }) : headers);
  }
  return response.status === 200;
}

import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { parseImageReference } from '../../../src/docker/images/image-name.ts';
import { createRegistry } from '../../../src/docker/images/registry.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { listen, signal } from '../handlers/backups/restic/stores.ts';

const DIGEST = `sha256:${'a'.repeat(64)}`;
const MANIFEST = `/v2/team/shop/manifests/${DIGEST}`;
const AUTH = Buffer.from('anna:secret').toString('base64');

/** A registry on loopback with one image. Only the tenant `agency` is logged in to it. */
async function startRegistry(scheme: 'none' | 'Basic' | 'Bearer') {
  const root = await mkdtemp(join(tmpdir(), 'covey-registry-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const [key, cert] = [join(root, 'key.pem'), join(root, 'cert.pem')];
  const request = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-keyout', key, '-out', cert];
  await runCommand('openssl', [
    ...request,
    '-subj',
    '/CN=registry',
    '-addext',
    'subjectAltName=IP:127.0.0.1',
  ]);
  const tls = { key: await readFile(key, 'utf8'), cert: await readFile(cert, 'utf8') };
  const trusted = getCACertificates();
  setDefaultCACertificates([tls.cert]);
  onTestFinished(() => setDefaultCACertificates(trusted));
  const requests: string[] = [];
  const server = createServer(tls, ({ method, url = '', headers }, response) => {
    requests.push(`${method} ${decodeURIComponent(url)}`);
    if (url.startsWith('/token'))
      return response.end(JSON.stringify({ token: headers.authorization === `Basic ${AUTH}` ? 'ok' : 'no' }));
    const expected = { none: undefined, Basic: `Basic ${AUTH}`, Bearer: 'Bearer ok' }[scheme];
    const challenge = `${scheme} realm="https://${headers.host}/token",service="registry"`;
    if (headers.authorization !== expected)
      return response.writeHead(401, { 'www-authenticate': challenge }).end();
    return response.writeHead(url === MANIFEST ? 200 : 404).end();
  });
  const host = `127.0.0.1:${await listen(server)}`;
  await mkdir(join(root, 'tenants/agency'), { recursive: true });
  await writeFile(
    join(root, 'tenants/agency/config.json'),
    JSON.stringify({ auths: { [host]: { auth: AUTH } } }),
  );
  const { has } = createRegistry({ dockerConfig: root, env: { SSL_CERT_FILE: cert } });
  return { has, host, requests, server, image: `${host}/team/shop@${DIGEST}` };
}

it('checks an image with one HEAD request, which is not counted as a pull', async () => {
  const { has, host, image, requests, server } = await startRegistry('none');
  const exists = await has(image, undefined, signal);
  expect(requests).toEqual([`HEAD ${MANIFEST}`]);
  expect(exists).toBe(true);
  expect(await has(`${host}/team/removed@${DIGEST}`, undefined, signal)).toBe(false);
  server.close();
  server.closeAllConnections();
  expect(await has(image, undefined, signal)).toBe(false);
});

it.each(['Basic', 'Bearer'] as const)("uses the login of the app's owner only: %s", async (scheme) => {
  const { has, image, requests } = await startRegistry(scheme);
  expect(await has(image, 'agency', signal)).toBe(true);
  const token = scheme === 'Bearer' ? ['GET /token?service=registry&scope=repository:team/shop:pull'] : [];
  expect(requests).toEqual([`HEAD ${MANIFEST}`, ...token, `HEAD ${MANIFEST}`]);
  expect([await has(image, 'other', signal), await has(image, undefined, signal)]).toEqual([false, false]);
});

it.each([
  ['postgres', 'registry-1.docker.io', 'library/postgres'],
  ['postgres:17', 'registry-1.docker.io', 'library/postgres'],
  ['docker.io/postgres', 'registry-1.docker.io', 'library/postgres'],
  ['grafana/loki', 'registry-1.docker.io', 'grafana/loki'],
  ['registry.example.com:5000/shop', 'registry.example.com:5000', 'shop'],
  ['localhost/a/b:1', 'localhost', 'a/b'],
])('finds the registry and the repository of %s', (name, host, repository) => {
  expect(parseImageReference(`${name}@${DIGEST}`)).toMatchObject({ host, repository, digest: DIGEST });
});

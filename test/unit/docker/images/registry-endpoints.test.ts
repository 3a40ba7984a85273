import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { DOCKER_HUB_HOST } from '../../../../src/docker/images/image-name.ts';
import { endpointAt, registryUrlsOf } from '../../../../src/docker/images/registry-api/endpoints.ts';
import { addressScopeOf } from '../../../../src/lib/ip-addresses.ts';

const { signal } = new AbortController();
const daemon = { mirrors: ['http://127.0.0.1:5000/hub'], insecureHosts: [], insecureNetworks: [] };

it("tries the mirrors first, for Docker Hub only, and without Docker Hub's login", async () => {
  const dockerConfig = await mkdtemp(join(tmpdir(), 'covey-endpoints-'));
  onTestFinished(() => rm(dockerConfig, { recursive: true }));
  const auths = { 'https://index.docker.io/v1/': { auth: 'hub' } };
  await writeFile(join(dockerConfig, 'config.json'), JSON.stringify({ auths }));
  const urls = registryUrlsOf(DOCKER_HUB_HOST, daemon);
  const endpointsOf = (tenant: string | undefined) =>
    Promise.all(urls.map((url) => endpointAt(url, { settings: { dockerConfig }, daemon, tenant, signal })));
  expect(urls.map(String)).toEqual(['http://127.0.0.1:5000/hub/', `https://${DOCKER_HUB_HOST}/`]);
  expect(await endpointsOf(undefined)).toMatchObject([
    { login: undefined, isInsecure: true },
    { login: { basic: 'hub' }, isInsecure: false },
  ]);
  expect(await endpointsOf('agency')).toMatchObject([
    { scope: 'loopback' },
    { scope: 'public', login: undefined },
  ]);
  expect(registryUrlsOf('registry.test', daemon).map(String)).toEqual(['https://registry.test/']);
});

it.each([
  ['public', ['198.51.100.7', '2001:db8::1']],
  ['private', ['10.0.0.1', '100.64.0.1', 'fd00::1', '::ffff:10.0.0.1', '198.18.0.1', '64:ff9b::a00:1']],
  ['loopback', ['127.0.0.1', '::1', '::ffff:127.0.0.1']],
  ['special', ['0.0.0.0', '::', '169.254.1.1', '::ffff:169.254.1.1', 'fe80::1']],
])('classifies %s addresses', (scope, addresses) => {
  expect(addresses.map(addressScopeOf)).toEqual(addresses.map(() => scope));
});

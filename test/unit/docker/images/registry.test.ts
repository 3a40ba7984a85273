import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createRegistry } from '../../../../src/docker/images/registry.ts';

const digest = `sha256:${'a'.repeat(64)}`;

/** A registry as Docker asks it; `docker` is this script. */
async function registryBy(script: string) {
  const dir = await mkdtemp(join(tmpdir(), 'covey-registry-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await writeFile(join(dir, 'docker'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return createRegistry({ dockerConfig: '/etc/covey/docker', env: { PATH: dir } });
}

const answer = (image: string) => `echo '${JSON.stringify({ services: { image: { image } } })}'`;

it('gives the digest that the registry has now', async () => {
  const { digest: ask } = await registryBy(answer(`docker.io/library/node:24@${digest}`));
  expect(await ask('node:24', undefined)).toBe(digest);
});

it('asks by the login of the node, and for a tenant by his', async () => {
  const { digest: ask } = await registryBy(`echo "login $DOCKER_CONFIG" >&2; exit 1`);
  await expect(ask('node:24', undefined)).rejects.toThrow('login /etc/covey/docker');
  await expect(ask('node:24', 'alice')).rejects.toThrow('login /etc/covey/docker/tenants/alice');
});

it.each([
  [
    'says why a registry does not tell',
    'echo "failed to resolve digest for x: Error response from daemon: dial tcp: refused" >&2; exit 1',
    'Cannot resolve the digest of image shop:1: dial tcp: refused.',
  ],
  ['refuses an answer without a digest', answer('shop:1'), 'Docker returned no digest for image shop:1.'],
])('%s', async (_, script, message) => {
  const { digest: ask } = await registryBy(script);
  await expect(ask('shop:1', undefined)).rejects.toMatchObject({ code: 'failed', message });
});

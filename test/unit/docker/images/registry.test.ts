import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createRegistry } from '../../../../src/docker/images/registry.ts';

const digest = `sha256:${'a'.repeat(64)}`;

/** Creates a registry client for which the script replaces `docker`. */
async function registryWithFakeDocker(script: string) {
  const dir = await mkdtemp(join(tmpdir(), 'covey-registry-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await writeFile(join(dir, 'docker'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return createRegistry({ dockerConfig: '/etc/covey/docker', env: { PATH: dir } });
}

const printImage = (image: string) => `echo '${JSON.stringify({ services: { image: { image } } })}'`;

it('returns the current digest from the registry', async () => {
  const { digest: resolveDigest } = await registryWithFakeDocker(
    printImage(`docker.io/library/node:24@${digest}`),
  );
  expect(await resolveDigest('node:24', undefined)).toBe(digest);
});

it("queries with the node's login, or with the tenant's login for a tenant", async () => {
  const { digest: resolveDigest } = await registryWithFakeDocker(`echo "login $DOCKER_CONFIG" >&2; exit 1`);
  await expect(resolveDigest('node:24', undefined)).rejects.toThrow('login /etc/covey/docker');
  await expect(resolveDigest('node:24', 'alice')).rejects.toThrow('login /etc/covey/docker/tenants/alice');
});

it.each([
  [
    'reports why a registry query failed',
    'echo "failed to resolve digest for x: Error response from daemon: dial tcp: refused" >&2; exit 1',
    'Cannot resolve the digest of image shop:1: dial tcp: refused.',
  ],
  [
    'rejects a response without a digest',
    printImage('shop:1'),
    'Docker returned no digest for image shop:1.',
  ],
])('%s', async (_, script, message) => {
  const { digest: resolveDigest } = await registryWithFakeDocker(script);
  await expect(resolveDigest('shop:1', undefined)).rejects.toMatchObject({ code: 'failed', message });
});

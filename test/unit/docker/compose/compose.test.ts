import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { type ComposeSettings, createCompose } from '../../../../src/docker/compose/compose.ts';

/**
 * Creates a `Compose` and a project directory. The script replaces `docker` and `docker-buildx`.
 */
async function composeWithFakeDocker(script: string, settings: ComposeSettings = {}) {
  const dir = await mkdtemp(join(tmpdir(), 'covey-compose-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await writeFile(join(dir, 'compose.yaml'), 'services: {}\n');
  for (const program of ['docker', 'docker-buildx'])
    await writeFile(join(dir, program), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return { dir, compose: createCompose({ ...settings, env: { PATH: dir } }) };
}

it.each([
  [
    'a missing compose plugin',
    'echo "docker: \'compose\' is not a docker command." >&2; exit 1',
    'unavailable',
    'The Docker Compose plugin is not installed on this node.',
  ],
  [
    'output that is not JSON',
    'echo services',
    'internal',
    'The output of `docker compose config` is not valid JSON.',
  ],
  [
    'an invalid compose file',
    'echo "services.web: wrong" >&2; exit 15',
    'invalid',
    'compose.yaml is not a valid compose file: docker compose config (project shop) exited with 15.\n    services.web: wrong',
  ],
])('config reports %s', async (_, script, code, message) => {
  const { dir, compose } = await composeWithFakeDocker(script);
  await expect(compose.config(dir, 'shop')).rejects.toMatchObject({ code, message });
});

it('builds without attestations, whose timestamp would change the image ID', async () => {
  const services = JSON.stringify({ services: { web: { build: { context: '.' } } } });
  const { dir, compose } = await composeWithFakeDocker(
    `case "$*" in *config*) echo '${services}' ;; *) echo "$BUILDX_NO_DEFAULT_ATTESTATIONS" ;; esac`,
  );
  const lines: string[] = [];
  await compose.build(dir, 'shop', { onLine: (line) => lines.push(line) });
  expect(lines).toEqual(['1']);
});

it('builds without collecting git metadata', async () => {
  const services = JSON.stringify({ services: { web: { build: { context: '.' } } } });
  const { dir, compose } = await composeWithFakeDocker(
    `case "$*" in *config*) echo '${services}' ;; *) echo "$BUILDX_GIT_INFO" ;; esac`,
  );
  const lines: string[] = [];
  await compose.build(dir, 'shop', { onLine: (line) => lines.push(line) });
  expect(lines).toEqual(['false']);
});

it('falls back to a local image if a pull fails, but not for a tenant', async () => {
  const services = JSON.stringify({
    services: { web: { build: { context: '.' } }, db: { image: 'shop:1' } },
  });
  // The image of the db service exists locally, but in no registry.
  const { dir, compose } = await composeWithFakeDocker(
    `case "$*" in *config*) echo '${services}' ;; *pull*) exit 1 ;; esac`,
  );
  await compose.pull(dir, 'shop');
  await expect(compose.pull(dir, 'shop', { tenant: 'alice' })).rejects.toMatchObject({ code: 'failed' });
});

it('ignores a failed pull of an image that another service builds', async () => {
  const services = { web: { image: 'shop:1', build: { context: '.' } }, worker: { image: 'shop:1' } };
  const { dir, compose } = await composeWithFakeDocker(
    `case "$*" in *config*) echo '${JSON.stringify({ services })}' ;; *) exit 1 ;; esac`,
  );
  await expect(compose.pull(dir, 'shop')).resolves.toBeUndefined();
  await expect(compose.pull(dir, 'shop', { force: true })).rejects.toMatchObject({ code: 'failed' });
});

it("always pulls a tenant's images, even if the pull_policy would use a local one", async () => {
  const db = { image: 'shop:1', pull_policy: 'missing' };
  const { dir, compose } = await composeWithFakeDocker(
    `case "$*" in *config*) echo '${JSON.stringify({ services: { db } })}' ;; *--file*) read -r file; echo "$file" ;; esac`,
  );
  const lines: string[] = [];
  await compose.pull(dir, 'shop', { tenant: 'alice', onLine: (line) => lines.push(line) });
  expect(lines.map((line) => JSON.parse(line))).toEqual([
    { services: { db: { image: 'shop:1', pull_policy: 'always' } } },
  ]);
});

it("pulls and builds with the tenant's login instead of the node's", async () => {
  const services = { web: { build: { context: '.' } }, db: { image: 'shop:1' } };
  const { dir, compose } = await composeWithFakeDocker(
    `case "$*" in *config*) echo '${JSON.stringify({ services })}' ;; *) echo "$DOCKER_CONFIG" ;; esac`,
    { dockerConfig: '/etc/covey/docker' },
  );
  const logins: string[] = [];
  for (const tenant of [undefined, 'alice']) {
    const options = { tenant, onLine: (line: string) => logins.push(line) };
    await compose.pull(dir, 'shop', options);
    await compose.build(dir, 'shop', options);
  }
  const [nodeLogin, tenantLogin] = ['/etc/covey/docker', '/etc/covey/docker/tenants/alice'];
  expect(logins).toEqual([nodeLogin, nodeLogin, tenantLogin, tenantLogin]);
});

it.each([
  'level=warning msg=Docker Compose is configured to build using Bake, but buildx is missing',
  'level=warning msg="volume \\"shop_data\\" already exists but was not created by Docker Compose. Use `external: true` to use an existing volume"',
])('does not pass on the misleading notice %s', async (notice) => {
  const services = JSON.stringify({ services: { web: { build: { context: '.' } } } });
  const { dir, compose } = await composeWithFakeDocker(
    `case "$*" in *config*) echo '${services}' ;; *) echo '${notice}'; echo built ;; esac`,
  );
  const lines: string[] = [];
  await compose.build(dir, 'shop', { onLine: (line) => lines.push(line) });
  expect(lines).toEqual(['built']);
});

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { type ComposeSettings, makeCompose } from '../../../../src/docker/compose/compose.ts';

/** Compose in a folder with a compose file; `docker` and `docker-buildx` are this script. */
async function composeBy(script: string, settings: ComposeSettings = {}) {
  const dir = await mkdtemp(join(tmpdir(), 'covey-compose-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await writeFile(join(dir, 'compose.yaml'), 'services: {}\n');
  for (const program of ['docker', 'docker-buildx'])
    await writeFile(join(dir, program), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return { dir, compose: makeCompose({ ...settings, env: { PATH: dir } }) };
}

it.each([
  [
    'no plugin',
    'echo "docker: \'compose\' is not a docker command." >&2; exit 1',
    'unavailable',
    'The Docker Compose plugin is not installed on this node.',
  ],
  ['no JSON', 'echo services', 'internal', 'The output of `docker compose config` is not valid JSON.'],
  [
    'a complaint',
    'echo "services.web: wrong" >&2; exit 15',
    'invalid',
    'compose.yaml is not a valid compose file: docker compose config (project shop) exited with 15.\n    services.web: wrong',
  ],
])('tells %s', async (_, script, code, message) => {
  const { dir, compose } = await composeBy(script);
  await expect(compose.config(dir, 'shop')).rejects.toMatchObject({ code, message });
});

it('builds an image again as it is: nothing that has the time in it becomes a part of it', async () => {
  const services = JSON.stringify({ services: { web: { build: { context: '.' } } } });
  const { dir, compose } = await composeBy(
    `case "$*" in *config*) echo '${services}' ;; *) echo "$BUILDX_NO_DEFAULT_ATTESTATIONS" ;; esac`,
  );
  const lines: string[] = [];
  await compose.build(dir, 'shop', { onLine: (line) => lines.push(line) });
  expect(lines).toEqual(['1']);
});

it('has no image of other apps for a tenant: they come from registries alone', async () => {
  const services = JSON.stringify({
    services: { web: { build: { context: '.' } }, db: { image: 'shop:1' } },
  });
  // The image of the service db is here, and no registry has it.
  const { dir, compose } = await composeBy(
    `case "$*" in *config*) echo '${services}' ;; *pull*) exit 1 ;; esac`,
  );
  await compose.pull(dir, 'shop');
  await expect(compose.pull(dir, 'shop', { tenant: 'alice' })).rejects.toMatchObject({ code: 'failed' });
});

it('asks registries for a tenant, though the compose file would do with what is here', async () => {
  const db = { image: 'shop:1', pull_policy: 'missing' };
  const { dir, compose } = await composeBy(
    `case "$*" in *config*) echo '${JSON.stringify({ services: { db } })}' ;; *--file*) read -r file; echo "$file" ;; esac`,
  );
  const lines: string[] = [];
  await compose.pull(dir, 'shop', { tenant: 'alice', onLine: (line) => lines.push(line) });
  expect(lines.map((line) => JSON.parse(line))).toEqual([
    { services: { db: { image: 'shop:1', pull_policy: 'always' } } },
  ]);
});

it("pulls and builds for a tenant by his own login, not by the node's", async () => {
  const services = { web: { build: { context: '.' } }, db: { image: 'shop:1' } };
  const { dir, compose } = await composeBy(
    `case "$*" in *config*) echo '${JSON.stringify({ services })}' ;; *) echo "$DOCKER_CONFIG" ;; esac`,
    { dockerConfig: '/etc/covey/docker' },
  );
  const logins: string[] = [];
  for (const tenant of [undefined, 'alice']) {
    const options = { tenant, onLine: (line: string) => logins.push(line) };
    await compose.pull(dir, 'shop', options);
    await compose.build(dir, 'shop', options);
  }
  const [node, own] = ['/etc/covey/docker', '/etc/covey/docker/tenants/alice'];
  expect(logins).toEqual([node, node, own, own]);
});

it('does not pass on the notice that compose builds without Bake', async () => {
  const services = JSON.stringify({ services: { web: { build: { context: '.' } } } });
  const notice = 'level=warning msg=Docker Compose is configured to build using Bake, but buildx is missing';
  const { dir, compose } = await composeBy(
    `case "$*" in *config*) echo '${services}' ;; *) echo '${notice}'; echo built ;; esac`,
  );
  const lines: string[] = [];
  await compose.build(dir, 'shop', { onLine: (line) => lines.push(line) });
  expect(lines).toEqual(['built']);
});

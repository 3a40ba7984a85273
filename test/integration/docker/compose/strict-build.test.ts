import { expect, it } from 'vitest';
import { createCompose } from '../../../../src/docker/compose/compose.ts';
import { buildx, linkTenantPlugins } from '../../../support/docker-tools.ts';
import { startTestEngine } from '../../../support/engines.ts';
import { dir, dockerConfig, project, useCompose, write } from '../compose-fixture.ts';

useCompose();

it("a tenant's build cannot ADD a URL from the node's network, but can ADD local files", async () => {
  await using stack = new AsyncDisposableStack();
  // Source policies require Docker 24, and this machine's Docker may be older.
  const { host, engine, stop } = await startTestEngine('containerd');
  stack.defer(stop);
  const socket = host.replace('unix://', '');
  await linkTenantPlugins(dockerConfig, 'alice');
  const compose = createCompose({ dockerConfig, socket, buildx: await buildx() });
  await write('compose.yaml', 'services: {web: {build: .}}\n');
  // Nothing listens on this port, so a build that may download the URL fails with a connection
  // error instead of a policy error.
  for (const url of ['http://127.0.0.1:9/v1/kv', 'https://127.0.0.1:9/', 'http://127.0.0.1:9/a.git#main']) {
    await write('Dockerfile', `FROM scratch\nADD ${url} /found\n`);
    await expect(compose.build(dir, project, { tenant: 'alice' })).rejects.toThrow(/policy/);
    await expect(compose.build(dir, project)).rejects.not.toThrow(/policy/);
  }
  await write('Dockerfile', 'FROM scratch\nADD compose.yaml /\n');
  await compose.build(dir, project, { tenant: 'alice' });
  expect(await engine.imageId(`${project}-web`)).toBeDefined();
  expect(await engine.builtNames(project)).toEqual({ web: `${project}-web` });
});

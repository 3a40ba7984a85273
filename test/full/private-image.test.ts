import { afterAll, beforeAll, expect, it } from 'vitest';
import { push, REGISTRY, startRegistry, stopRegistry } from '../e2e/registry.ts';
import {
  covey,
  deploy,
  destroy,
  must,
  type PublishedApp,
  publish,
  record,
  requestVia,
  runOn,
} from '../e2e/support.ts';

const IMAGE = `${REGISTRY}/private:1`;
const HOST = 'private.lab';
const LOGIN = '/etc/covey/docker';
const compose = `services:
  web:
    image: ${IMAGE}
    command: [perl, /srv/server.pl]
    environment:
      - |
        CADDYFILE=http://${HOST} {
            reverse_proxy http://$CONTAINER:8000
        }
    volumes: ["./server.pl:/srv/server.pl:ro", "./release:/srv/release:ro"]
    networks: [cluster_default]
networks:
  cluster_default:
    external: true
`;
let app: PublishedApp;

beforeAll(async () => {
  app = await publish('private-image', { compose });
  await destroy(app.http);
  await startRegistry('node1', { password: 'secret' });
  const login = ['docker', '--config', LOGIN, 'login', '--username', 'ops', '--password-stdin', REGISTRY];
  expect((await runOn('node1', login, { input: 'secret' })).exitCode).toBe(0);
  await push('node1', 'debian:trixie-slim', IMAGE, ['--config', LOGIN]);
  await must('node1', 'docker', '--config', LOGIN, 'logout', REGISTRY);
});
afterAll(async () => {
  await destroy(app.http);
  await stopRegistry('node1');
  await must('node1', 'rm', '-f', `${LOGIN}/config.json`);
});

it('a private image is deployed only after the operator has logged in to its registry', async () => {
  const refused = await covey('node2', 'deploy', app.http, 'master', '--master', 'node1');
  expect(refused.exitCode).not.toBe(0);
  expect(refused.stderr).toMatch(/private/);
  expect(await record(app.name)).toBeUndefined();

  const login = ['docker', '--config', LOGIN, 'login', '--username', 'ops', '--password-stdin', REGISTRY];
  expect((await runOn('node1', login, { input: 'secret' })).exitCode).toBe(0);
  await deploy('node2', app.http, '--master', 'node1');
  expect((await requestVia('node3', { host: HOST, path: '/release' })).body).toBe('one\n');
});

// An nginx that a shell starts calls two backends by name. The tests run in order, on one app.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { must } from '../../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, removeApp } from '../../e2e/up/laptop.ts';

// Docker resolves names on `cluster_default` first, because it sorts before this app's network.
const APP = 'fixed';
const HOST = 'fixed.apps.lab';
const EXTERNAL_NETWORK = 'outside-of-fixed';
let laptop: Laptop;

const DOCKERFILE = `FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends nginx && rm -rf /var/lib/apt/lists/*
CMD echo "events {} http { server { $SITE } }" > /etc/nginx/nginx.conf && exec nginx -g 'daemon off;'
`;

/** The backends start in the opposite order in each next version. */
const composeFile = (version: number) => `
services:
  front:
    build: image
    environment: {SITE: "location /api { proxy_pass http://api; } location /admin { proxy_pass http://admin; }"}
    depends_on: [api, admin]
  api:
    build: image
    environment: {SITE: "return 200 api${version};"}
    depends_on: [${version % 2 ? 'admin' : ''}]
  admin:
    build: image
    environment: {SITE: "return 200 admin${version};"}
    depends_on: [${version % 2 ? '' : 'api'}]
`;

const covey = (...args: string[]) => laptop.covey(APP, ...args);
const inspectFront = (format: string) =>
  must('node1', 'docker', 'inspect', '--format', format, `${APP}-front-1`);
const fetchBackends = () => Promise.all(['/api', '/admin'].map((path) => fetchPage('node3', HOST, path)));

beforeAll(async () => {
  await removeApp(APP);
  laptop = await createLaptop();
  await laptop.write(APP, { 'compose.yaml': composeFile(1), 'image/Dockerfile': DOCKERFILE });
  await must('node1', 'docker', 'network', 'create', EXTERNAL_NETWORK);
  const domains = [`${HOST}=front:80`, `api-${HOST}=api:80`, `admin-${HOST}=admin:80`];
  await covey(
    'up',
    ...domains.flatMap((each) => ['--domain', each]),
    '--master',
    'node1',
    '--no-slave',
    '--yes',
  );
  expect(await fetchBackends()).toEqual(['api1', 'admin1']);
});
afterAll(async () => {
  await removeApp(APP);
  await must('node1', 'docker', 'network', 'rm', EXTERNAL_NETWORK);
  await laptop.remove();
});

it('a kept nginx reaches each backend after both were replaced in another order', async () => {
  const started = await inspectFront('{{.State.StartedAt}}');
  await laptop.write(APP, { 'compose.yaml': composeFile(2) });
  await covey('up', '--yes');
  expect(await fetchBackends()).toEqual(['api2', 'admin2']);
  expect(await inspectFront('{{.State.StartedAt}}')).toBe(started);
});

it('a running nginx reaches each backend after both were stopped, and started in another order', async () => {
  await covey('stop', APP, 'api', 'admin');
  await covey('start', APP, 'admin');
  await covey('start', APP, 'api');
  expect(await fetchBackends()).toEqual(['api2', 'admin2']);
});

it('the containers move to a network that becomes external', async () => {
  const networks = `networks: {default: {external: true, name: ${EXTERNAL_NETWORK}}}\n`;
  await laptop.write(APP, { 'compose.yaml': composeFile(2) + networks });
  await covey('up', '--yes');
  const joined = JSON.parse(await inspectFront('{{json .NetworkSettings.Networks}}'));
  expect(Object.keys(joined)).toEqual(['cluster_default', EXTERNAL_NETWORK]);
  expect(await fetchBackends()).toEqual(['api2', 'admin2']);
});

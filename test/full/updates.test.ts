import { afterAll, beforeAll, expect, it } from 'vitest';
import type { AppImage__Output as AppImage } from '../../src/generated/covey/v1/AppImage.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../e2e/registry.ts';
import { covey, deploy, destroy, must, type PublishedApp, publish, requestVia } from '../e2e/support.ts';
import { startTraffic } from '../e2e/traffic.ts';

const HOST = 'updates.lab';
const BASE = `${REGISTRY}/base:1`;
const TOOL = `${REGISTRY}/tool:1`;
const TEMPORARY_TAG = 'covey-test/updates';

const compose = `services:
  web:
    build: .
    environment:
      - |
        CADDYFILE=http://${HOST} {
            reverse_proxy http://$CONTAINER:8000
        }
    volumes: ["data:/data"]
    networks: [cluster_default]
  tool:
    image: ${TOOL}
    command: [sleep, infinity]
    init: true
volumes:
  data: { driver: "anybox/buttervolume:latest" }
networks:
  cluster_default:
    external: true
`;
const Dockerfile = `ARG VERSION=1
FROM ${REGISTRY}/base:\${VERSION}
COPY server.pl /srv/
CMD echo "$STAMP" > /srv/release; exec perl /srv/server.pl
`;
let app: PublishedApp;

/** Pushes a new image to the registry under `name`, with `variable` in its environment. */
async function pushImage(name: string, variable: string): Promise<void> {
  const container = (await must('node1', 'docker', 'create', 'debian:trixie-slim')).trim();
  await must('node1', 'docker', 'commit', '--change', `ENV ${variable}`, container, TEMPORARY_TAG);
  await must('node1', 'docker', 'rm', container);
  await push('node1', TEMPORARY_TAG, name);
}

const served = async () => (await requestVia('node2', { host: HOST, path: '/release' })).body.trim();

async function outdated(): Promise<Record<string, boolean>> {
  const { stdout } = await covey('node2', 'outdated', app.name, '--json');
  const { images } = JSON.parse(stdout) as { images: AppImage[] };
  return Object.fromEntries(
    images.map(({ service, image, outdated: isOutdated }) => [`${service} ${image}`, isOutdated]),
  );
}

async function lastOperation(): Promise<string> {
  const { stdout } = await covey('node2', 'history', app.name, '--json');
  const { operations } = JSON.parse(stdout) as { operations: PastOperation[] };
  const { operation, outcome } = operations.at(-1) ?? {};
  return `${operation} ${outcome}`;
}

/**
 * Runs `covey app update` while clients send requests through every node, and checks that none fails.
 */
async function update() {
  const traffic = startTraffic(HOST, '/release');
  const result = await covey('node3', 'update', app.name);
  const { failed } = await traffic.end();
  expect(failed).toEqual([]);
  return result;
}

beforeAll(async () => {
  app = await publish('updates', { compose, files: { Dockerfile, release: null } });
  await destroy(app.http);
  await startRegistry('node1');
  await pushImage(BASE, 'STAMP=one');
  await pushImage(TOOL, 'STAMP=one');
  await deploy('node2', app.http, '--master', 'node1');
});
afterAll(async () => {
  await destroy(app.http);
  await stopRegistry('node1');
  await must('node1', 'docker', 'rmi', TEMPORARY_TAG);
});

it('a newer image in the registry is reported and deployed, and the update is undone if it does not start', async () => {
  expect(await served()).toBe('one');
  await pushImage(BASE, 'STAMP=two');
  expect(await outdated()).toEqual({ [`web ${BASE}`]: true, [`tool ${TOOL}`]: false });
  expect((await covey('node2', 'app', app.name)).stdout).toContain(`outdated    ${BASE} (web)`);

  expect(await update()).toMatchObject({ exitCode: 0 });
  expect([await served(), await lastOperation()]).toEqual(['two', 'update done']);
  expect(await outdated()).toEqual({ [`web ${BASE}`]: false, [`tool ${TOOL}`]: false });
  expect((await covey('node2', 'update', app.name)).stdout).toContain('Nothing is deployed');

  // With this PATH, the app cannot start.
  await pushImage(BASE, 'PATH=/nowhere');
  const broken = await update();
  expect(broken.exitCode).not.toBe(0);
  expect([await served(), await lastOperation()]).toEqual(['two', 'update failed']);
});

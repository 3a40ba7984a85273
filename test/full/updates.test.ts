import { afterAll, beforeAll, expect, it } from 'vitest';
import type { AppImage__Output as AppImage } from '../../src/generated/covey/v1/AppImage.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../e2e/registry.ts';
import { covey, deploy, destroy, must, type PublishedApp, publish, through } from '../e2e/support.ts';
import { visiting } from '../e2e/visiting.ts';

const HOST = 'updates.lab';
const BASE = `${REGISTRY}/base:1`;
const TOOL = `${REGISTRY}/tool:1`;
const OWN = 'covey-test/updates';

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

/** Has the registry give another image by a name: one with this in its environment. */
async function release(name: string, variable: string): Promise<void> {
  const container = (await must('node1', 'docker', 'create', 'debian:trixie-slim')).trim();
  await must('node1', 'docker', 'commit', '--change', `ENV ${variable}`, container, OWN);
  await must('node1', 'docker', 'rm', container);
  await push('node1', OWN, name);
}

const served = async () => (await through('node2', { host: HOST, path: '/release' })).body.trim();

async function outdated(): Promise<Record<string, boolean>> {
  const { stdout } = await covey('node2', 'outdated', app.name, '--json');
  const { images } = JSON.parse(stdout) as { images: AppImage[] };
  return Object.fromEntries(images.map(({ service, image, outdated: is }) => [`${service} ${image}`, is]));
}

async function lastOperation(): Promise<string> {
  const { stdout } = await covey('node2', 'history', app.name, '--json');
  const { operations } = JSON.parse(stdout) as { operations: PastOperation[] };
  const { operation, outcome } = operations.at(-1) ?? {};
  return `${operation} ${outcome}`;
}

/** An update while visitors come by every node, of whom none may notice. */
async function update() {
  const visitors = visiting(HOST, '/release');
  const result = await covey('node3', 'update', app.name);
  const { failed } = await visitors.end();
  expect(failed).toEqual([]);
  return result;
}

beforeAll(async () => {
  app = await publish('updates', { compose, files: { Dockerfile, release: null } });
  await destroy(app.http);
  await startRegistry('node1');
  await release(BASE, 'STAMP=one');
  await release(TOOL, 'STAMP=one');
  await deploy('node2', app.http, '--master', 'node1');
});
afterAll(async () => {
  await destroy(app.http);
  await stopRegistry('node1');
  await must('node1', 'docker', 'rmi', OWN);
});

it('an image that is newer in its registry is shown, taken, and undone where it does not come up', async () => {
  expect(await served()).toBe('one');
  await release(BASE, 'STAMP=two');
  expect(await outdated()).toEqual({ [`web ${BASE}`]: true, [`tool ${TOOL}`]: false });
  expect((await covey('node2', 'app', app.name)).stdout).toContain(`outdated    ${BASE} (web)`);

  expect(await update()).toMatchObject({ exitCode: 0 });
  expect([await served(), await lastOperation()]).toEqual(['two', 'update done']);
  expect(await outdated()).toEqual({ [`web ${BASE}`]: false, [`tool ${TOOL}`]: false });
  expect((await covey('node2', 'update', app.name)).stdout).toContain('Nothing is deployed');

  // No program is found there.
  await release(BASE, 'PATH=/nowhere');
  const broken = await update();
  expect(broken.exitCode).not.toBe(0);
  expect([await served(), await lastOperation()]).toEqual(['two', 'update failed']);
});

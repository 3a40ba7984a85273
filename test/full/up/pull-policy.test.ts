import { afterAll, beforeAll, expect, it } from 'vitest';
import { push, REGISTRY, startRegistry, stopRegistry } from '../../e2e/registry.ts';
import { must, runOn } from '../../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';

const APP = 'policies';
const imageOf = (name: string) => `${REGISTRY}/${APP}-${name}:latest`;
/** `covey app update` pulls the base image of a build, so the registry must have it. */
const BASE = imageOf('base');
const dockerfile = (origin: string) =>
  `FROM ${BASE}\nRUN echo ${origin} >/origin\nSTOPSIGNAL SIGKILL\nCMD ["sleep", "infinity"]\n`;
const PUBLISHED = ['always', 'daily', 'missing', 'published'];
const SERVICES = [...PUBLISHED, 'own'];
const COMPOSE = `services:
  always: {image: "${imageOf('always')}", pull_policy: always, environment: [WORD]}
  daily: {image: "${imageOf('daily')}", pull_policy: daily}
  missing: {image: "${imageOf('missing')}"}
  published: {image: "${imageOf('published')}", build: .}
  own: {image: "${imageOf('own')}", build: .}
`;
let laptop: Laptop;

const covey = (...args: string[]) => laptop.covey(APP, ...args);

/** Replaces the images in the registry, and leaves the names on the node as they were. */
async function publish(origin: string): Promise<void> {
  await runOn('node1', ['docker', 'build', '--quiet', '--tag', `${APP}-next`, '-'], {
    input: dockerfile(origin),
  });
  for (const name of PUBLISHED.map(imageOf)) {
    const local = (await must('node1', 'docker', 'images', '--quiet', name)).trim();
    await push('node1', `${APP}-next`, name);
    if (local !== '') await must('node1', 'docker', 'tag', local, name);
  }
  await must('node1', 'docker', 'rmi', `${APP}-next`);
}

/** Returns the origin of each service's image, in the order of `SERVICES`. */
async function origins(node = 'node1'): Promise<string> {
  const read = (service: string) => must(node, 'docker', 'exec', `${APP}-${service}-1`, 'cat', '/origin');
  return (await Promise.all(SERVICES.map(read))).map((origin) => origin.trim()).join(' ');
}

beforeAll(async () => {
  laptop = await createLaptop();
  await removeApp(APP);
  await startRegistry('node1');
  await push('node1', 'debian:trixie-slim', BASE);
  await must('node2', 'docker', 'tag', 'debian:trixie-slim', BASE);
  await laptop.write(APP, { 'compose.yaml': COMPOSE, Dockerfile: dockerfile('source') });
});
afterAll(async () => {
  await removeApp(APP);
  await stopRegistry('node1');
  for (const node of ['node1', 'node2']) await runOn(node, ['docker', 'rmi', BASE, ...SERVICES.map(imageOf)]);
  await laptop.remove();
});

it('the first deploy builds only the image that cannot be pulled, and names the skipped build', async () => {
  await publish('one');
  const output = await covey('up', '--master', 'node1', '--slave', 'node2', '--yes');
  expect(output).toContain('Service published runs the existing image');
  expect(await origins()).toBe('one one one one source');
});

it('unchanged files pull only for `pull_policy: always`', async () => {
  await publish('two');
  await covey('up');
  expect(await origins()).toBe('two one one one source');
});

it('a new variable pulls nothing', async () => {
  await publish('three');
  await covey('env', 'set', APP, 'WORD=x');
  expect(await origins()).toBe('two one one one source');
});

it('covey update pulls every image, including that of a skipped build', async () => {
  await covey('update', APP);
  expect(await origins()).toBe('three three three three source');
});

it('a move keeps the images, and an edit is built on a master without the registry', async () => {
  await covey('move', APP, '--to', 'node2');
  expect(await origins('node2')).toBe('three three three three source');
  const withoutPolicies = COMPOSE.replaceAll(/, pull_policy: \w+/g, '');
  await laptop.write(APP, { 'compose.yaml': withoutPolicies, Dockerfile: dockerfile('edited') });
  expect(await covey('up')).toContain('Service published runs the existing image');
  expect(await origins('node2')).toBe('three three three three edited');
});

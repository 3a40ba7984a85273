// The images that an app runs after a change of its variables, and those of an inactive profile.
// The tests run in order, on one app.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';

const APP = 'sameimage';
const COMPOSE = `services:
  web:
    build: { context: ., args: [FLAVOR] }
    environment: [GREETING]
    volumes: ["./data:/data"]
  setup:
    build: { context: ., args: { FLAVOR: tool } }
    profiles: [tools]
    depends_on: [web]
    environment: [GREETING]
    volumes: ["./data:/data"]
  keeper:
    image: debian:trixie-slim
    scale: 0
    volumes: ["own:/own"]
volumes:
  own:
`;
/** No two builds without a cache give the same image. */
const DOCKERFILE = `FROM debian:trixie-slim
ARG FLAVOR
COPY server.pl release /srv/
RUN echo "$FLAVOR $(cat /proc/sys/kernel/random/uuid)" > /built
CMD ["perl", "/srv/server.pl"]
`;
let laptop: Laptop;

const shellIn = (service: string, script: string) =>
  laptop.covey(APP, 'run', APP, service, '--', 'sh', '-c', script);

beforeAll(async () => {
  laptop = await createLaptop();
  await removeApp(APP);
  const files = {
    'compose.yaml': COMPOSE,
    Dockerfile: DOCKERFILE,
    release: `${Date.now()}\n`,
    '.env': 'FLAVOR=plain\nGREETING=made-up-one\n',
    'data/notes': 'seed\n',
  };
  await laptop.write(APP, files, NOTES_TEMPLATE);
  await laptop.covey(APP, 'up', '--master', 'node1', '--slave', 'node2', '--no-start', '--yes');
});
afterAll(async () => {
  await removeApp(APP);
  await laptop.remove();
});

it("a service of an inactive profile runs with its own image, and with the app's data and variables", async () => {
  expect(await shellIn('setup', 'echo "$GREETING" >> /data/notes; cat /built')).toMatch(/^tool /m);
  await laptop.covey(APP, 'start', APP);
  expect(await shellIn('web', 'cat /data/notes')).toContain('seed\nmade-up-one');
});

it('a service with `scale: 0`, which the refusal of an inactive one suggests, has a volume that moves', async () => {
  await shellIn('keeper', 'echo kept > /own/file');
  await laptop.covey(APP, 'move', APP, '--to', 'node2', '--same-commit');
  expect(await shellIn('keeper', 'cat /own/file')).toBe('kept');
});

it('after a move, a variable keeps the image unless it is an argument of the build', async () => {
  const built = await shellIn('web', 'cat /built');
  await laptop.covey(APP, 'env', 'set', APP, 'GREETING=made-up-two', '--yes');
  expect(await shellIn('web', 'echo "$GREETING"; cat /built')).toBe(`made-up-two\n${built}`);
  await laptop.covey(APP, 'env', 'set', APP, 'FLAVOR=spicy', '--yes');
  expect(await shellIn('web', 'cat /built')).toMatch(/^spicy /);
});

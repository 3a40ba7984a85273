// Deploys mounts and variables that covey cannot use as they are written, and follows its advice.
// The tests run in order, on one app.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createLaptop, type Laptop, removeApp, suggestionIn } from '../../e2e/up/laptop.ts';

const APP = 'ineffective';
const IMAGE = 'debian:trixie-slim';
const OTHER_IMAGE = 'node:24-trixie-slim';
const composeWith = (image: string, environment = '') => `services:
  web:
    image: ${image}
    user: "1000:1000"
    init: true
    command: [sleep, "9999"]
    environment: { ${environment} }
    volumes: ["./data:/inside", "~/my notes:/outside", "/srv/ineffective:/var/cache", "settings:/settings"]
volumes:
  settings:
    driver_opts: { type: none, o: bind, device: ./settings }
`;
let laptop: Laptop;

const inContainer = (script: string) => laptop.covey(APP, 'exec', APP, '--', 'sh', '-c', script);

beforeAll(async () => {
  laptop = await createLaptop();
  await removeApp(APP);
  await laptop.write(APP, { 'compose.yaml': composeWith(IMAGE), 'settings/app.ini': 'one\n' });
});
afterAll(async () => {
  await removeApp(APP);
  await laptop.remove();
});

it("the suggested flags store host paths in volumes that belong to the service's user", async () => {
  const { all } = await laptop.attempt(APP, ['up']);
  const flags = all.match(/(?<=`)--data [^`]+/g) ?? [];
  expect(flags).toHaveLength(2);
  const output = await laptop.paste(`cd ${APP}; covey up --no-replica --yes ${flags.join(' ')}`);
  expect(output).toContain('As in most apps');
  expect(output).not.toContain('has no effect');
  const owners = await inContainer('stat -c %u:%g /inside /outside /var/cache');
  expect(owners.trim().split('\n')).toEqual(['1000:1000', '1000:1000', '1000:1000']);
});

it('an edit in the directory of a bound volume is reported with a command that copies it', async () => {
  await laptop.write(APP, { 'settings/app.ini': 'edited\n' });
  const output = await laptop.covey(APP, 'up');
  expect(output).toContain('Local changes in ./settings');
  await laptop.paste(`cd ${APP}; ${suggestionIn(output, 'covey cp')}`);
  expect(await inContainer('cat /settings/app.ini')).toContain('edited');
});

it('a variable that no service uses gets a warning each time, until the compose file passes it on', async () => {
  const set = (value: string) => laptop.covey(APP, 'env', 'set', APP, `SIGN_UP=${value}`);
  for (const value of ['off', 'closed'])
    expect(await set(value)).toContain('No service uses the variable SIGN_UP');
  await laptop.write(APP, { 'compose.yaml': composeWith(OTHER_IMAGE, `SIGN_UP: "\${SIGN_UP}"`) });
  expect(await laptop.covey(APP, 'up', '--env', 'SIGN_UP=never')).not.toContain('No service uses');
  expect(await inContainer('printenv SIGN_UP')).toContain('never');
});

it('a rollback names the images of both releases', async () => {
  expect(await laptop.covey(APP, 'rollback', APP, '--plan')).toMatch(
    new RegExp(`rolled back from ${OTHER_IMAGE} .* to ${IMAGE} `),
  );
});

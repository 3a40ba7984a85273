// Runs commands while something else uses the app or its volume. The tests run in order, on one app.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { arm, disarm } from '../../e2e/fault-injection.ts';
import { must, record } from '../../e2e/support.ts';
import { createLaptop, type Laptop, removeApp, suggestionIn } from '../../e2e/up/laptop.ts';

const APP = 'busy';
const VOLUME = `${APP}_data`;
const DIRECTORY = `/root/${APP}`;
const WAIT = { timeout: 120_000, interval: 1_000 };
const FILES = {
  Dockerfile: 'FROM debian:trixie-slim\nCOPY release /\nCMD ["sleep", "infinity"]\n',
  release: 'one\n',
  'compose.yaml': `services:
  web:
    build: .
    init: true
    restart: always
    volumes: ["data:/data"]
volumes:
  data:
`,
};
let laptop: Laptop;

const inProject = (script: string, ...args: string[]) =>
  must('node1', 'sh', '-c', `cd ${DIRECTORY} || exit; ${script}`, 'sh', ...args);
const inApp = (script: string) => laptop.covey('', 'exec', APP, '--', 'sh', '-c', script);
const imagesOn = (node: string) =>
  must(node, 'sh', '-c', `docker images --format '{{.Tag}}' 'covey-kept/${APP}' | sort`);

beforeAll(async () => {
  laptop = await createLaptop();
  await removeApp(APP);
  await must('node1', 'mkdir', '-p', DIRECTORY);
  for (const [name, text] of Object.entries(FILES)) await inProject('printf %s "$2" > "$1"', name, text);
  await inProject('covey up --master node1 --slave node2 --yes');
});
afterAll(async () => {
  await disarm('node2');
  await removeApp(APP);
  await must('node1', 'rm', '-rf', DIRECTORY);
  await laptop.remove();
});

it('Ctrl-C and other commands work during the image copy, and the slave still gets the images', async () => {
  const copy = await arm('node2', 'run:build', 'wait');
  const up = inProject(
    'echo two > release; covey up --yes --verbose > /tmp/busy.log 2>&1 & echo $! > /tmp/busy.pid; wait $!; echo $?',
  );
  const interrupt = () => inProject('kill -INT "$(cat /tmp/busy.pid)"');
  await copy.reached();
  await expect.poll(() => inProject(`consul kv get lock/app/${APP}`), WAIT).toContain('givesWay');
  await interrupt();
  await expect.poll(() => inProject('cat /tmp/busy.log'), WAIT).toContain('already in effect');
  await interrupt();
  expect((await up).trim()).toBe('130');

  expect(await laptop.covey('', 'run', APP, 'web', '--', 'cat', '/release')).toContain('two');
  const images = await imagesOn('node1');
  expect(await imagesOn('node2')).not.toBe(images);
  await laptop.covey('', 'restart', APP);
  await expect.poll(() => imagesOn('node2'), WAIT).toBe(images);
});

it('rollbacks and restores succeed while Docker and `covey run` use the app', async () => {
  const labels = () => inProject(`docker volume inspect --format '{{json .Labels}}' ${VOLUME}`);
  const before = await labels();
  await inProject('touch /tmp/busy.on');
  const repeat = (command: string) => inProject(`while [ -e /tmp/busy.on ]; do ${command}; done; true`);
  const users = Promise.all([
    repeat(`docker volume inspect $(yes ${VOLUME} | head -n 50) 2>&1 > /dev/null`),
    // These two fail while the app is stopped or locked.
    repeat(`docker exec ${APP}-web-1 touch /data/exec > /dev/null 2>&1; sleep 0.5`),
    repeat(`covey run ${APP} web -- touch /data/run > /dev/null 2>&1; sleep 1`),
  ]);
  try {
    for (let round = 0; round < 2; round++) {
      await laptop.covey('', 'rollback', APP, '--yes', '--wait');
      await laptop.covey('', 'snapshot', 'restore', APP, '--yes', '--wait');
    }
  } finally {
    await inProject('rm /tmp/busy.on');
  }
  expect((await users)[0]).toBe('');
  expect(await labels()).toBe(before);
});

it('the suggested commands free the space of a deleted file', async () => {
  const space = () => laptop.covey('', 'snapshot', 'list', APP, '--space');
  await inApp('head -c 20M /dev/urandom > /data/large');
  await laptop.covey('', 'snapshot', 'create', APP);
  await inApp('rm /data/large');
  const output = await space();
  expect(output).toMatch(/node1 +busy_data +20(\.0)? MiB/);
  await laptop.paste(suggestionIn(output, 'snapshot create'));
  const remove = () => laptop.paste(`${suggestionIn(output, '--history')} --yes`);
  await expect.poll(() => remove().then(space), WAIT).not.toContain('MiB');
});

it("a preview on a node deploys the user's directory", async () => {
  const output = await inProject(`echo three > release; covey app preview ${APP} . --json`);
  const outcomeLine = output.split('\n').find((line) => line.includes('"outcome":'));
  const preview = JSON.parse(outcomeLine ?? output).outcome.app;
  expect(await record(preview)).toHaveProperty('trial');
  try {
    expect(await laptop.covey('', 'exec', preview, '--', 'cat', '/release')).toContain('three');
  } finally {
    await laptop.covey('', 'app', 'destroy', preview, '--yes');
  }
});

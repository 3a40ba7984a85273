import { stat } from 'node:fs/promises';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { covey, eventually, must, runOn } from '../../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';

const APP = 'reported';
const SECRET = 'planted-secret-value';
/** Too short for covey to replace it in a container's output. */
const VARIABLE = 'zq9zq';
const DIRECTORY = '/tmp/report';

const composeFile = (command: string, environment: string) => `services:
  worker:
    image: debian:trixie-slim
    restart: always
    init: true
    environment: [${environment}]
    command: ['sh', '-c', '${command}']
    healthcheck: { test: [CMD, 'true'], interval: 1s }
`;

let laptop: Laptop;

beforeAll(async () => {
  laptop = await createLaptop();
  await removeApp(APP);
  await laptop.write(APP, { 'compose.yaml': composeFile('sleep 999', 'PIN'), '.env': `PIN=${VARIABLE}\n` });
  await laptop.covey(APP, 'up', '--master', 'node1', '--yes');
  await laptop.paste(`covey secret set ${APP} PASSWORD`, SECRET);
  await laptop.write(APP, {
    'compose.yaml': composeFile('echo "rejected $$PIN $$PASSWORD"; exit 1', 'PIN, PASSWORD'),
  });
  const failed = await laptop.attempt(APP, ['up', '--yes']);
  expect(failed.exitCode, failed.all).not.toBe(0);
  expect(failed.all).toContain(`rejected ${VARIABLE}`);
  await must('node2', 'docker', 'stop', 'covey-peer');
});
afterAll(async () => {
  await must('node2', 'docker', 'start', 'covey-peer');
  await must('node2', 'rm', '-rf', DIRECTORY);
  await eventually(
    () => covey('node1', 'node', 'doctor', 'node2'),
    ({ exitCode }) => exitCode === 0,
  );
  await removeApp(APP);
  await laptop.remove();
});

const MISSING = [
  { part: 'doctor', node: 'node2' },
  { part: 'log', node: 'node2' },
];

function expectNoValues(contents: string): void {
  for (const value of [SECRET, VARIABLE]) expect(contents).not.toContain(value);
}

it('reports a failed deploy without the values that it printed, while a peer is stopped', async () => {
  const { exitCode, stdout, all } = await laptop.attempt(APP, ['debug', 'report', '--json']);
  expect(exitCode, all).toBe(1);
  const { archive, missing } = JSON.parse(stdout);
  expect(missing).toMatchObject(MISSING);
  expect((await stat(archive)).mode & 0o777).toBe(0o600);

  const extract = async (name: string) =>
    (await execa('tar', ['-xzOf', archive, '--wildcards', name])).stdout;
  expectNoValues(await extract('*'));
  expect(JSON.parse(await extract('*/history.json')).operations).toContainEqual(
    expect.objectContaining({ app: expect.stringContaining(APP), outcome: 'failed' }),
  );
  expect(await extract('*/logs/*')).toContain('operation failed');
  expect(await extract('*/doctor.json')).toMatch(/"Docker \d/);
});

it("writes to the user's directory on the node whose peer is stopped, with that peer's log", async () => {
  const script = `mkdir -p ${DIRECTORY} && cd ${DIRECTORY} && covey debug report --json`;
  const { exitCode, stdout, stderr } = await runOn('node2', ['sh', '-c', script]);
  expect(exitCode, stderr).toBe(1);
  const { archive, files, missing } = JSON.parse(stdout);
  expect(archive).toMatch(new RegExp(`^${DIRECTORY}/covey-report-`));
  expect(missing).toMatchObject(MISSING);
  expect(files).toEqual(expect.arrayContaining(['logs/node1.jsonl', 'logs/node3.jsonl', 'local-peer.jsonl']));
  expectNoValues(await must('node2', 'tar', '-xzOf', archive));
  expect(await must('node2', 'tar', '-xzOf', archive, '--wildcards', '*/local-peer.jsonl')).toContain(
    'Stopping the peer',
  );
});

import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { createCompose } from '../../../src/docker/compose/compose.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import type { Action } from '../../../src/engine/plan.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { dockerTools, TINY_IMAGE } from '../../support/docker-tools.ts';
import type { StepFakes } from '../../support/steps.ts';
import { actionsWith } from '../../support/steps.ts';

const engine = createDockerEngine();
const signal = AbortSignal.timeout(300_000);
const options = { signal, report: () => undefined, mandate: { app: 'foo', fence: 1, operation: 'o' } };
let compose: ReturnType<typeof createCompose>;
let directory: string;
let project: string;

beforeAll(async () => {
  compose = createCompose(await dockerTools());
}, 300_000);
beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'covey-undone-'));
  project = `coveytest${randomBytes(3).toString('hex')}`;
  await startWith('4s');
});

async function startWith(grace: string): Promise<void> {
  // The container ignores SIGTERM, as many shell scripts do.
  const file = `services:
  web:
    image: ${TINY_IMAGE}
    command: ['sh', '-c', 'trap "" TERM; while :; do sleep 0.1; done']
    restart: unless-stopped
    stop_grace_period: ${grace}
`;
  await writeFile(path.join(directory, 'compose.yml'), file);
  await compose.up(directory, project, { signal });
}
afterEach(async () => {
  await compose.down(directory, project);
  await rm(directory, { recursive: true });
}, 120_000);

const container = async () => (await engine.containers({ project, signal }))[0];
const actions = () => actionsWith({ compose, engine, dockerConfig: '' } as unknown as StepFakes);
const action = (): Action => ({ kind: 'stop', folder: directory, project, images: {}, running: true });
const stoppingIds = () => engine.stoppingContainers(project, { signal });

/** Asserts that the container is running, was restarted, and has no stop in progress. */
async function expectRestarted(previousStart: Date | undefined): Promise<void> {
  expect(await container()).toMatchObject({ state: 'running' });
  expect((await container())?.startedAt).not.toEqual(previousStart);
  expect(await stoppingIds()).toEqual([]);
}

it('an aborted stop runs to completion, and its undo restarts the container', async () => {
  const before = await container();
  const { run: stop, undo } = actions();
  const caller = new AbortController();
  const stopping = stop(action(), { ...options, signal: caller.signal });
  await expect.poll(stoppingIds, { timeout: 10_000 }).toEqual([before?.id]);
  caller.abort(new Error('given up'));
  await stopping.catch(() => undefined); // Its last stop had already started, so it may succeed or fail.
  expect((await container())?.state).toBe('exited');
  await undo(action(), undefined, options);
  await expectRestarted(before?.startedAt);
}, 120_000);

it('the undo waits for a stop that a dead peer left in progress, then restarts the container', async () => {
  const before = await container();
  const stopping = runCommand('docker', ['stop', before?.id ?? ''], { signal });
  await expect.poll(stoppingIds, { timeout: 10_000 }).toEqual([before?.id]);
  await actions().undo(action(), undefined, options);
  await stopping;
  await expectRestarted(before?.startedAt);
}, 120_000);

it("the undo waits for a stop in progress even if Docker's event log no longer shows it", async () => {
  await startWith('25s');
  const before = await container();
  const stopping = runCommand('docker', ['stop', before?.id ?? ''], { signal });
  await expect.poll(stoppingIds, { timeout: 10_000 }).toEqual([before?.id]);
  const noise = `covey-test/${project}:1`;
  for (let tags = 0; tags < 260; tags += 20)
    await Promise.all(Array.from({ length: 20 }, () => engine.tagImage(TINY_IMAGE, noise, { signal })));
  await runCommand('docker', ['rmi', noise], { signal });
  const since = `${Math.floor(Date.now() / 1000) - 60}`;
  const events = ['events', '--since', since, '--until', '0s', '--filter', `container=${before?.id}`];
  expect((await runCommand('docker', events, { signal })).stdout).toBe('');
  expect((await container())?.state).toBe('running');
  await actions().undo(action(), undefined, options);
  await stopping;
  await expectRestarted(before?.startedAt);
}, 120_000);

it('does not report a container as stopping after a SIGHUP or a completed restart', async () => {
  const { id = '', startedAt } = (await container()) ?? {};
  await runCommand('docker', ['kill', '--signal', 'HUP', id], { signal });
  await runCommand('docker', ['start', id], { signal });
  expect(await stoppingIds()).toEqual([]);
  await runCommand('docker', ['restart', id], { signal });
  await expect.poll(stoppingIds, { timeout: 20_000 }).toEqual([]);
  expect((await container())?.startedAt).not.toEqual(startedAt);
}, 120_000);

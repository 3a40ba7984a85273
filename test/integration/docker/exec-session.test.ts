import { randomBytes } from 'node:crypto';
import { afterEach, beforeAll, expect, it, vi } from 'vitest';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { dockerTools, TINY_IMAGE } from '../../support/docker-tools.ts';
import { relayToDocker } from './relay.ts';

// Starting or stopping a container takes seconds on a busy two-core machine.
vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

const name = `covey-exec-${randomBytes(3).toString('hex')}`;
const cleanups: (() => Promise<unknown>)[] = [];
beforeAll(async () => {
  await dockerTools();
}, 300_000);
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** Starts a container and opens an exec session that runs `script` in it. */
async function openSession(
  script: string,
  { signal = new AbortController().signal, socket }: { signal?: AbortSignal; socket?: string } = {},
) {
  await runCommand('docker', ['run', '--detach', '--name', name, TINY_IMAGE, '/bin/sleep', '600']);
  cleanups.push(() => runCommand('docker', ['rm', '--force', name]));
  const engine = createDockerEngine(socket === undefined ? {} : { socket });
  const argv = ['/bin/sh', '-c', script];
  return engine.openExec(name, { argv, tty: false, environment: [], user: '', name, signal });
}

/** Counts this process's open pipes and unix sockets, which include its connections to Docker. */
const countConnections = () => process.getActiveResourcesInfo().filter((name) => name === 'PipeWrap').length;
/** More data than all buffers on the path can store, so writing it blocks. */
const LARGE_INPUT = Buffer.alloc(8 * 1024 * 1024);

it('fails instead of reporting success if the connection to a running command is lost', async () => {
  const relay = await relayToDocker();
  cleanups.push(() => relay.close());
  const running = await openSession('echo begun; sleep 600', { socket: relay.socket });
  const writing = running.write(LARGE_INPUT);
  for await (const { data } of running.output) {
    expect(`${data}`).toBe('begun\n');
    relay.cut();
  }
  await writing;
  await expect(running.exitCode()).rejects.toMatchObject({
    code: 'failed',
    message: `The connection to /bin/sh in container ${name} was lost. The command is still running.`,
  });
  running.close();
});

it('closing a session closes its connection, even if the command does not read its input', async () => {
  const before = countConnections();
  const running = await openSession('sleep 600');
  const writing = running.write(LARGE_INPUT);
  expect(countConnections()).toBeGreaterThan(before);
  running.close();
  await writing;
  await vi.waitFor(() => expect(countConnections()).toBeLessThanOrEqual(before), 10_000);
});

it('an abort cancels the output and leaves no open connection', async () => {
  const before = countConnections();
  const controller = new AbortController();
  const running = await openSession('echo begun; sleep 600', controller);
  const reading = (async () => {
    for await (const _ of running.output) controller.abort();
  })();
  await expect(reading).rejects.toMatchObject({ code: 'cancelled' });
  running.close();
  await vi.waitFor(() => expect(countConnections()).toBeLessThanOrEqual(before), 10_000);
});

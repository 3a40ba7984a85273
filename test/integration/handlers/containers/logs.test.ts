import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { createDockerEngine } from '../../../../src/docker/engine.ts';
import type { LogsEvent__Output as LogsEvent } from '../../../../src/generated/covey/v1/LogsEvent.ts';
import type { LogsRequest } from '../../../../src/generated/covey/v1/LogsRequest.ts';
import { containerLogsHandler, logsHandler } from '../../../../src/handlers/containers/logs.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import { relayToDocker } from '../../docker/relay.ts';
import {
  app,
  cleanup,
  createRecords,
  createStallableNetwork,
  engineOf,
  fakeMembers,
  type NodeName,
  startContainer,
  startNodes,
  useNodes,
} from './app-nodes.ts';

useNodes();

const TICKS = 'i=0; while :; do i=$((i+1)); echo tick $i; sleep 0.2; done';

interface Options extends NonNullable<Parameters<typeof startNodes>[1]> {
  socket?: string;
  away?: string[];
}

/** Starts a cluster with the app on node2. `read` streams the logs, by default through node1. */
async function startLogCluster({ socket, away: failedNodes, ...options }: Options = {}) {
  const { set, kv } = createRecords();
  set('node2');
  const engine = createDockerEngine(socket === undefined ? {} : { socket });
  const connections = await startNodes((node, peer) => {
    const deps = { node, engine: engineOf(node, engine), kv };
    return {
      Cluster: { Logs: logsHandler({ kv, peer, members: fakeMembers(failedNodes) }) },
      Peer: { ContainerLogs: containerLogsHandler(deps) },
    };
  }, options);
  const read = (request: LogsRequest = {}, signal = new AbortController().signal, via: NodeName = 'node1') =>
    connections[via].stream(clusterMethods.Logs, { app, ...request }, { signal, idle: 'never' });
  return { set, read };
}

const format = ({ service, stream, line }: LogsEvent) => `${service} ${stream} ${line}`;
const readAll = async (events: AsyncIterable<LogsEvent>) => (await Array.fromAsync(events)).map(format);

/** Reads until a line matches `pattern`, and returns all lines up to and including that one. */
async function readUntil(events: AsyncGenerator<LogsEvent>, pattern: RegExp): Promise<string[]> {
  const seen: string[] = [];
  for (;;) {
    const { value, done } = await events.next();
    if (done) throw new Error(`the log ended after ${seen.join(', ')}`);
    seen.push(format(value));
    if (pattern.test(format(value))) return seen;
  }
}

test('any node returns the logs of all containers of an app, sorted by time and filtered as requested', async () => {
  await startContainer('node2', 'web', 'echo one; sleep 0.4; echo three >&2');
  await startContainer('node2', 'db', 'sleep 0.2; echo two; sleep 1; echo four');
  const { read } = await startLogCluster();
  await vi.waitFor(async () => expect(await readAll(read())).toHaveLength(4), 20_000);
  for (const via of ['node1', 'node2'] as const) {
    const events = await Array.fromAsync(read({}, undefined, via));
    const times = events.map(({ time }) => time);
    expect(times).toEqual(times.toSorted());
    expect(events.map(format).toSorted()).toEqual([
      'db STDOUT four',
      'db STDOUT two',
      'web STDERR three',
      'web STDOUT one',
    ]);
  }
  expect(await readAll(read({ service: 'web', tail: 1 }))).toEqual(['web STDERR three']);
  const [first, , , last] = await Array.fromAsync(read());
  expect(await readAll(read({ since: last?.time.replace(/\d{3}Z$/, 'Z') ?? '' }))).toEqual([
    last && format(last),
  ]);
  expect(await readAll(read({ container: first?.container ?? '' }))).toHaveLength(2);
});

test('returns the logs of the requested node only if it runs services of the app', async () => {
  await startContainer('node2', 'web', 'echo here; sleep 600');
  await startContainer('node1', 'web', 'echo there; sleep 600');
  const { read, set } = await startLogCluster();
  await expect(readAll(read({ node: 'node1' }))).rejects.toMatchObject({
    code: 'refused',
    message: `${app} runs no services on node1.`,
    hint: "Choose one of the app's nodes: node2.",
  });
  set('node2', ['node2', 'node1']);
  for (const [node, line] of Object.entries({ '': 'here', node1: 'there', node2: 'here' }))
    await vi.waitFor(
      async () => expect(await readAll(read({ node }, undefined, 'node2'))).toEqual([`web STDOUT ${line}`]),
      20_000,
    );
});

describe('reading logs fails', () => {
  test('if the app, service or container does not exist', async () => {
    const { read } = await startLogCluster();
    await expect(readAll(read())).rejects.toMatchObject({
      code: 'not-found',
      message: `${app} has no container on node2.`,
    });
    const name = await startContainer('node2', 'web', 'echo one');
    await expect(readAll(read({ service: 'db' }))).rejects.toMatchObject({
      code: 'not-found',
      message: `${app} has no container for service db.`,
      hint: 'Choose one of these services: web.',
    });
    await expect(readAll(read({ container: 'x' }))).rejects.toMatchObject({
      code: 'not-found',
      message: `${app} has no container x on node2.`,
      hint: `Choose one of these containers: ${name}.`,
    });
    await expect(readAll(read({ app: 'nope' }))).rejects.toMatchObject({ message: 'There is no app nope.' });
  });

  test.each([
    [{ tail: 10_001 }, '`--tail` must be between 0 and 10000, but is 10001.'],
    [{ tail: -1 }, '`--tail` must be between 0 and 10000, but is -1.'],
    [{ since: 'noon' }, '"noon" is not a valid time.'],
  ])('for the invalid request %j', async (request, message) => {
    const { read } = await startLogCluster();
    await expect(readAll(read(request))).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringContaining(message),
    });
  });

  test("if the app's master is down", async () => {
    const { read } = await startLogCluster({ away: ['node2'] });
    await expect(readAll(read())).rejects.toMatchObject({
      code: 'refused',
      message: `node2, the master of ${app}, is down or unreachable.`,
    });
  });
});

describe('following logs', () => {
  test('continues across a container restart and a redeploy without repeating a line', async () => {
    const name = await startContainer(
      'node2',
      'web',
      'echo begin; trap "echo end; exit 0" TERM; sleep 600 & wait',
    );
    const { read } = await startLogCluster();
    const events = read({ follow: true });
    expect(await readUntil(events, /begin/)).toEqual(['web STDOUT begin']);
    await runCommand('docker', ['restart', name]);
    expect(await readUntil(events, /begin/)).toEqual(['web STDOUT end', 'web STDOUT begin']);
    await runCommand('docker', ['rm', '--force', name]);
    await startContainer('node2', 'web', 'echo new; sleep 600');
    expect(await readUntil(events, /new/)).toEqual(['web STDOUT new']);
    await events.return();
  });

  test('continues when the app moves, and fails when it is destroyed', async () => {
    const old = await startContainer(
      'node2',
      'web',
      'echo old; trap "echo bye; exit 0" TERM; sleep 600 & wait',
    );
    const { read, set } = await startLogCluster();
    const events = read({ follow: true, tail: 5 });
    await readUntil(events, /old/);
    await runCommand('docker', ['stop', old]);
    const moved = await startContainer('node1', 'web', 'echo here; sleep 600');
    set('node1');
    expect(await readUntil(events, /here/)).toEqual(['web STDOUT bye', 'web STDOUT here']);
    await runCommand('docker', ['rm', '--force', old, moved]);
    set(undefined);
    await expect(events.next()).rejects.toMatchObject({
      code: 'not-found',
      message: `There is no app ${app}.`,
    });
  });

  test('stays on the requested node, master or not, until that node runs no services of the app', async () => {
    const name = await startContainer('node1', 'web', 'echo one; sleep 600');
    const { read, set } = await startLogCluster();
    set('node2', ['node2', 'node1']);
    const events = read({ follow: true, node: 'node1' }, undefined, 'node2');
    await readUntil(events, /one/);
    // The app moves to node1 and back, and its containers are replaced.
    set('node1', ['node1', 'node2']);
    await runCommand('docker', ['rm', '--force', name]);
    set('node2', ['node2', 'node1']);
    const next = await startContainer('node1', 'web', 'echo two; sleep 600');
    expect(await readUntil(events, /two/)).toEqual(['web STDOUT two']);
    set('node2');
    await runCommand('docker', ['rm', '--force', next]);
    await expect(events.next()).rejects.toMatchObject({
      code: 'refused',
      message: `${app} runs no services on node1.`,
    });
  });

  test('closes all requests to Docker when the caller cancels', async () => {
    const relay = await relayToDocker();
    cleanup.add(() => relay.close());
    await startContainer('node2', 'web', TICKS);
    const { read } = await startLogCluster({ socket: relay.socket });
    const controller = new AbortController();
    const events = read({ follow: true }, controller.signal);
    await readUntil(events, /tick 2/);
    expect(relay.open()).toBeGreaterThan(0);
    controller.abort();
    await expect(readUntil(events, /never/)).rejects.toMatchObject({ code: 'cancelled' });
    await vi.waitFor(() => expect(relay.open()).toBe(0), 10_000);
  });

  test('waits for a quiet container, but fails if its node becomes unreachable', async () => {
    await startContainer('node2', 'web', 'echo only; sleep 600');
    const network = createStallableNetwork();
    const { read } = await startLogCluster(network.options);
    const events = read({ follow: true });
    await readUntil(events, /only/);
    const next = events.next();
    await pause(1_000); // The delay is intended: a quiet log must outlast the keepalive timeout.
    network.stall();
    await expect(next).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('node2'),
    });
  });
});

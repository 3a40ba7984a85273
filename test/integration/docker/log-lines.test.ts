import { readFile, writeFile } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import type { LogLine, LogOptions } from '../../../src/docker/log-lines.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../support/docker-tools.ts';
import { engine, start, useProject } from './project-fixture.ts';
import { relayToDocker } from './relay.ts';

useProject();

const startScript = (script: string, ...flags: string[]) =>
  start(...flags, TINY_IMAGE, '/bin/sh', '-c', script);
async function runToExit(script: string, ...flags: string[]): Promise<string> {
  const id = await startScript(script, ...flags);
  await runCommand('docker', ['wait', id]);
  return id;
}
const { signal } = new AbortController();
async function read(id: string, options: Partial<LogOptions> = {}, from = engine): Promise<LogLine[]> {
  return Array.fromAsync(from.logLines(id, { tail: 100, follow: false, signal, ...options }));
}
const texts = (lines: LogLine[]) => lines.map(({ stream, line }) => `${stream}: ${line}`);

it('returns each line with its stream and timestamp, and applies `tail` and `since`', async () => {
  const id = await runToExit('echo one; echo two >&2; echo; printf end');
  const lines = await read(id);
  expect(texts(lines).sort()).toEqual(['stderr: two', 'stdout: ', 'stdout: end', 'stdout: one']);
  for (const { time } of lines) expect(time).toMatch(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{9}Z$/);
  expect((await read(id, { tail: 1 })).map(({ line }) => `${line}`)).toEqual(['end']);
  expect(await read(id, { tail: 0 })).toEqual([]);
  // `since` is inclusive and has nanosecond precision.
  const out = lines.filter(({ stream }) => stream === 'stdout');
  expect(texts(await read(id, { since: out[1]?.time ?? '' }))).toEqual(
    texts(lines.filter(({ time }) => time >= (out[1]?.time ?? ''))),
  );
  expect(await read(id, { since: Date.now() * 1000 })).toEqual([]);
});

it('continues after the zero bytes that a power cut has left in a log', async () => {
  const id = await runToExit('for i in 1 2 3 4 5 6 7; do echo line$i; done');
  const path = (await runCommand('docker', ['inspect', '--format', '{{.LogPath}}', id])).stdout.trim();
  await writeFile(path, (await readFile(path, 'utf8')).replace('{"log":"line3', '\0'.repeat(20)));
  expect((await read(id)).map(({ line }) => `${line}`)).toEqual([
    ...['line1', 'line2', expect.stringContaining('Docker cannot read a part of this log')],
    ...['line4', 'line5', 'line6', 'line7'],
  ]);
});

it('splits a long line into partial pieces that add up to the full line', async () => {
  const id = await runToExit(
    'x=aaaaaaaaaaaaaaaa; for i in 1 2 3 4 5 6 7 8 9 10 11; do x=$x$x; done; echo $x; echo end',
  );
  const lines = await read(id);
  const end = lines.findIndex(({ partial }) => !partial);
  expect(end).toBeGreaterThan(0);
  const pieces = lines.slice(0, end + 1).map(({ line }) => line);
  expect(Buffer.concat(pieces).toString()).toBe('a'.repeat(32_768));
  expect(texts(lines.slice(end + 1))).toEqual(['stdout: end']);
});

it('returns the output of a container with a terminal as stdout lines', async () => {
  const id = await runToExit('echo one; echo two >&2; printf end', '--tty');
  const lines = await read(id);
  expect(texts(lines)).toEqual(['stdout: one', 'stdout: two', 'stdout: end']);
  expect(lines.map(({ partial }) => partial)).toEqual([false, false, true]);
  expect(lines[0]?.time).toMatch(/^\d{4}-.*Z$/);
});

it('follows a log until its container stops', async () => {
  const id = await startScript('echo one; trap "echo two; exit 0" TERM; sleep 600 & wait');
  const following = engine.logLines(id, { tail: 100, follow: true, signal });
  expect((await following.next()).value?.line.toString()).toBe('one');
  await engine.stopContainer(id);
  expect((await following.next()).value?.line.toString()).toBe('two');
  expect((await following.next()).done).toBe(true);
});

it('closes the connection to Docker on an abort, and when the reader stops early', async () => {
  const relay = await relayToDocker();
  const relayed = createDockerEngine({ socket: relay.socket });
  try {
    const id = await startScript('while :; do echo tick; sleep 1; done');
    const controller = new AbortController();
    const first = relayed.logLines(id, { tail: 1, follow: true, signal: controller.signal });
    await first.next();
    const waiting = (async () => {
      for (;;) if ((await first.next()).done) return;
    })();
    controller.abort();
    await expect(waiting).rejects.toMatchObject({ code: 'cancelled' });
    await vi.waitFor(() => expect(relay.open()).toBe(0));
    for await (const _ of relayed.logLines(id, { tail: 1, follow: true, signal })) break;
    await vi.waitFor(() => expect(relay.open()).toBe(0));
  } finally {
    await relay.close();
  }
});

it('applies backpressure to Docker if the reader is slow, and loses no line', async () => {
  const relay = await relayToDocker();
  try {
    const id = await runToExit(
      'i=0; while [ $i -lt 150000 ]; do echo aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa$i; i=$((i+1)); done',
    );
    const lines = createDockerEngine({ socket: relay.socket }).logLines(id, {
      tail: 150_000,
      follow: false,
      signal,
    });
    await lines.next();
    // Without backpressure, this would be enough time for Docker to send the full 20 MB.
    await pause(1_000);
    expect(relay.sent()).toBeLessThan(4_000_000);
    let count = 1;
    for await (const _ of lines) count++;
    expect(count).toBe(150_000);
  } finally {
    await relay.close();
  }
});

it('names the container in the error if it does not exist', async () => {
  await expect(read('nope', { name: 'shop-web-1' })).rejects.toMatchObject({
    code: 'not-found',
    message: 'Docker could not read the log of container shop-web-1: No such container: nope.',
  });
});

import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { createCoprocess, createCoprocessPool } from '../../../src/volumes/coprocess.ts';

const ECHO =
  'while read -r line; do case $line in exit) echo broken >&2; exit 3;; hang) ;; *) echo "$line";; esac; done';
const label = 'Echoing';

const isRunning = (pid: string) => spawnSync('sh', ['-c', 'kill -0 "$0"', pid]).status === 0;

it('matches responses to concurrent requests, also after an aborted one and for long lines', async () => {
  const echo = createCoprocess('cat', []);
  const stop = new AbortController();
  const aborted = echo('aborted', { label, signal: stop.signal });
  const lines = ['a', 'é'.repeat(200_000), 'b'];
  const responses = Promise.all(lines.map((line) => echo(line, { label })));
  stop.abort();
  await expect(aborted).rejects.toMatchObject({ code: 'cancelled' });
  expect(await responses).toEqual(lines);
});

it('reports the stderr of a program that exits, and restarts it for the next request', async () => {
  const echo = createCoprocess('sh', ['-c', ECHO]);
  await expect(echo('exit', { label })).rejects.toThrow(/exited with 3.*broken/s);
  expect(await echo('again', { label })).toBe('again');
});

it('times out if the program does not respond', async () => {
  await expect(createCoprocess('sh', ['-c', ECHO], 20)('hang', { label })).rejects.toMatchObject({
    code: 'timeout',
  });
});

it('fails if the program is not installed', async () => {
  await expect(createCoprocess('/nowhere', [])('a', { label })).rejects.toThrow('ENOENT');
});

it('a pool runs concurrent requests in separate processes, reuses them, and lets idle ones exit', async () => {
  const pidOf = createCoprocessPool('sh', ['-c', 'while read -r _; do echo $$; done'], 200);
  const pids = await Promise.all([pidOf('', { label }), pidOf('', { label })]);
  expect(new Set(pids).size).toBe(2);
  expect(pids).toContain(await pidOf('', { label }));
  await expect.poll(() => pids.filter((pid) => isRunning(pid)), { timeout: 10_000 }).toEqual([]);
  expect(pids).not.toContain(await pidOf('', { label }));
});

it('a pool does not reuse the process of an aborted request', async () => {
  const echo = createCoprocessPool('sh', ['-c', ECHO]);
  const stop = new AbortController();
  const hanging = echo('hang', { label, signal: stop.signal });
  stop.abort();
  await expect(hanging).rejects.toMatchObject({ code: 'cancelled' });
  expect(await echo('next', { label })).toBe('next');
});

import { expect, it } from 'vitest';
import type { Container } from '../../../src/docker/engine.ts';
import { lastRunLogTail, withFailedContainerLogs } from '../../../src/docker/start-failure.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

const engine = {
  containers: async () => [
    { id: '1', name: 'shop-web-1', state: 'exited', exitCode: 3, startedAt: new Date() } as Container,
  ],
  logs: async () => 'out of memory\n',
};

it.each([
  [
    'only the last line of its output',
    'docker compose up exited with 1.\n    Starting\n    dependency failed',
    'docker compose up exited with 1.\n    dependency failed',
  ],
  [
    'its text unchanged if compose printed nothing',
    'docker compose up exited with 1. There was no output.',
    'docker compose up exited with 1. There was no output.',
  ],
  [
    'its text unchanged if it is a Docker API error',
    'Docker could not tag an image: disk error.',
    'Docker could not tag an image: disk error.',
  ],
])('a start error follows the container logs with %s', async (_, message, expected) => {
  const options = { project: 'shop', signal: new AbortController().signal };
  const start = () => Promise.reject(new CoveyError('failed', message));
  await expect(withFailedContainerLogs(engine, options, start)).rejects.toMatchObject({
    code: 'failed',
    message: `shop-web-1 exited with 3.\n    out of memory\n${expected}`,
  });
});

it('shows the error of a crash loop once if it was printed before the recorded start time', async () => {
  const run = (second: number) => `[10:00:0${second}] Syntax error on line 1\nInvalid command\n`;
  const logs = async (_id: string, { since }: { since?: Date }) => (since ? '' : run(1) + run(2) + run(3));
  const container = { id: '1', state: 'restarting', restarts: 2, startedAt: new Date() } as Container;
  const log = await lastRunLogTail({ logs }, container, { signal: new AbortController().signal });
  expect(log).toBe(run(1).trim());
});

it('shows the error of a crash loop once if Docker has restarted the container since it was inspected', async () => {
  const logs = async () => '1798608889: Error: No config file.\n1798608890: Error: No config file.\n';
  const container = { id: '1', state: 'restarting', restarts: 2, startedAt: new Date() } as Container;
  const log = await lastRunLogTail({ logs }, container, { signal: new AbortController().signal });
  expect(log).toBe('1798608889: Error: No config file.');
});

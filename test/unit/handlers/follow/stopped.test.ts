import { expect, it } from 'vitest';
import { isStoppedByUser } from '../../../../src/handlers/follow/stopped.ts';

const always = { oneOff: false, restartable: true, alwaysRestarted: true };
const never = { oneOff: false, restartable: false, alwaysRestarted: false };
const site = { urls: 'https://shop.example.com', haproxy: {} };
const tasks = { urls: '', haproxy: {} };
const exited = (exitCode: number, policy: typeof always) => ({ state: 'exited', exitCode, ...policy });
const running = { state: 'running', exitCode: 0, ...always };

it.each([
  ['a running app is not stopped', site, [running], false],
  ['a partly running app is not stopped', site, [running, exited(0, always)], false],
  ['an app in a restart loop is not stopped', site, [{ ...running, state: 'restarting' }], false],
  ['an app that exited cleanly on `docker stop` is stopped', site, [exited(0, always)], true],
  ['an app that `docker stop` had to kill is stopped', site, [exited(137, always)], true],
  ['an app without a restart policy that exited on SIGTERM is stopped', site, [exited(143, never)], true],
  ['a site without a restart policy that exited with 0 is stopped', site, [exited(0, never)], true],
  ['a crashed app without a restart policy is not stopped', site, [exited(1, never)], false],
  ['an app whose containers were removed is stopped', site, [], true],
  ['a paused app is stopped', site, [{ ...running, state: 'paused' }], true],
  ['an app of finished tasks is not stopped', tasks, [exited(0, never)], false],
  ['a worker that exited on `docker stop` is stopped', tasks, [exited(0, always)], true],
  [
    'an app in which only a one-off container runs is stopped',
    site,
    [exited(0, always), { ...running, oneOff: true }],
    true,
  ],
] as const)('%s', (_, record, containers, expected) => {
  expect(isStoppedByUser(record, containers)).toBe(expected);
});

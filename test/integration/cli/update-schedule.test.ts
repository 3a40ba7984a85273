import { expect, test } from 'vitest';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

async function run(...args: string[]) {
  const requests: object[] = [];
  const peer = await startFakePeer({
    Apps: async () => ({ apps: [{ name: 'shop_main.41111', repo: 'r', branch: 'main' }] }),
    App: async () => ({ app: { updates: { schedule: '30 3 * * 1', timezone: 'UTC', rehearses: true } } }),
    async *ScheduleUpdates(request) {
      requests.push(request);
      yield { outcome: { app: request.app } };
    },
  });
  return { ...(await covey(['app', 'update', 'shop', ...args, ...peerArgs(peer)])), requests };
}

const { timeZone } = Intl.DateTimeFormat().resolvedOptions();

test.each([
  [['--schedule', '30 3 * * 1', '--min-age', '3d'], { schedule: '30 3 * * 1', zone: timeZone, minAge: '3d' }],
  [['--rehearse-first', 'off', '--plan'], { schedule: '', zone: '', rehearse: 'off', planOnly: true }],
])('covey app update with %j changes the schedule instead of deploying', async (args, request) => {
  expect(await run(...args)).toMatchObject({
    exitCode: 0,
    requests: [{ app: 'shop_main.41111', ...request }],
  });
});

test('covey app update --as-declared prints the schedule that then applies', async () => {
  const { stdout, requests } = await run('--as-declared');
  expect(requests).toMatchObject([{ zone: '', asDeclared: true }]);
  expect(stdout).toContain('Updates run at "30 3 * * 1" (UTC), after a rehearsal.');
});

test('covey app update rejects an empty schedule without a call', async () => {
  expect(await run('--schedule', '')).toMatchObject({
    stderr: expect.stringContaining('empty'),
    requests: [],
  });
});

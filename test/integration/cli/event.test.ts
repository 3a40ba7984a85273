import { expect, test } from 'vitest';
import type { EventRequest__Output as EventRequest } from '../../../src/generated/covey/v1/EventRequest.ts';
import type { FiredEvent } from '../../../src/generated/covey/v1/FiredEvent.ts';
import { eventHandler } from '../../../src/handlers/apps/event-bridge/handlers.ts';
import { logger } from '../peer/support.ts';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const payload = '{"repo": "https://git.example.com/shop", "branch": "master"}';
const id = '0b9f6c1e-7a55-4d3c-9a1e-0c6f1a2b3c4d';
const fired: FiredEvent = {
  id,
  name: 'destroy',
  payload,
  apps: ['shop_master.ddb14'],
  node: 'node1',
  state: 'fired',
};
const since = Date.UTC(2026, 2, 1, 9);

/** Starts a peer that reports these states after an event was fired. */
async function startEventPeer(...states: Partial<FiredEvent>[]) {
  const requests: EventRequest[] = [];
  const served = await startFakePeer({
    async *Event(request) {
      requests.push(request);
      yield fired;
      for (const state of request.wait ? states : []) yield { ...fired, ...state };
    },
  });
  return { requests, run: (...args: string[]) => covey(['debug', 'event', ...args, ...peerArgs(served)]) };
}

test('prints the ID of the fired event, as consul event does', async () => {
  const { requests, run } = await startEventPeer({ state: 'done' });
  expect(await run('destroy', payload)).toMatchObject({ exitCode: 0, stderr: '', stdout: `Event ID: ${id}` });
  expect(requests).toEqual([{ name: 'destroy', payload, wait: false }]);
});

test('--wait prints each state until the operation is done', async () => {
  const { run } = await startEventPeer(
    { state: 'queued' },
    { state: 'running', node: 'node2' },
    { state: 'done', node: 'node2' },
  );
  expect(await run('destroy', payload, '--wait')).toMatchObject({
    exitCode: 0,
    stdout: [`Event ID: ${id}`, 'queued', 'running on node2', 'done on node2'].join('\n'),
  });
});

test.each([
  [
    { errorCode: 'refused', errorMessage: 'node1, the master of shop, is dead.' },
    72,
    'node1, the master of shop, is dead.',
  ],
  [{ errorCode: '' }, 2, 'The event failed on node2.'],
  [{ errorCode: 'of-tomorrow', errorMessage: 'no' }, 2, 'The event failed on node2.'],
])('--wait exits with the error of the operation: %j', async (error, exitCode, message) => {
  const { run } = await startEventPeer({ state: 'failed', node: 'node2', ...error });
  const failed = await run('destroy', payload, '--wait');
  expect(failed).toMatchObject({ exitCode, stdout: `Event ID: ${id}\nfailed on node2` });
  expect(failed.stderr).toMatch(new RegExp(`^covey: ${message}\n.*for the event ID ${id}`));
});

test('lists recent events with their results, and notes if the peer ignores events', async () => {
  const events = [
    { ...fired, state: 'failed', since, errorMessage: 'node1 is\u001b[1m dead.' },
    { id: 'e-2', state: 'queued', node: 'node1', since: since + 1_500 },
  ];
  const served = await startFakePeer({ Events: async () => ({ events, enabled: false }) });
  const listed = await covey(['debug', 'event', ...peerArgs(served)]);
  expect(listed).toMatchObject({ exitCode: 0, stderr: '' });
  expect(listed.stdout.split('\n')).toEqual([
    'SINCE                 EVENT    APP                STATE            ID',
    `2026-03-01T09:00:00Z  destroy  shop_master.ddb14  failed on node1  ${id}`,
    '  node1 is dead.',
    '2026-03-01T09:00:01Z  ?        ?                  queued           e-2',
    'The peer that responded does not act on events, because its `events` setting is false.',
  ]);
  const none = await startFakePeer({ Events: async ({ limit }) => ({ enabled: limit === 5 }) });
  expect(await covey(['debug', 'event', '--list', '--limit', '5', ...peerArgs(none)])).toMatchObject({
    stdout: 'No recent events.',
  });
});

test.each([
  [['deploy', '--wait'], "error: missing required argument 'payload'"],
  [['--wait'], 'error: `--wait` requires an event name'],
  [['destroy', payload, '--list'], 'error: `--list` cannot be used with an event name'],
  [['explode', payload], 'Allowed choices are deploy, destroy, migrate.'],
])('%j is a usage error', async (args, message) => {
  const { exitCode, stdout, stderr } = await covey(['debug', 'event', ...args]);
  expect({ exitCode, stdout }).toEqual({ exitCode: 64, stdout: '' });
  expect(stderr).toContain(message);
});

test('rejects an invalid payload with the reason, and fires nothing', async () => {
  const events = { enabled: true, fire: () => expect.unreachable(), list: async () => [], async *watch() {} };
  const served = await startFakePeer({ Event: eventHandler({ node: 'node1', logger, events }) });
  expect(await covey(['debug', 'event', 'destroy', '{"repo": "x"}', ...peerArgs(served)])).toMatchObject({
    exitCode: 65,
    stdout: '',
    stderr:
      'covey: Wrong event payload format. Please provide json: {"repo": "…", "branch": "…"}\n' +
      'Correct these errors: branch: Invalid input: expected string, received undefined.',
  });
});

import { expect, test } from 'vitest';
import { describeRequestError } from '../../../src/drill/expected.ts';
import { openDrillLanes } from '../../../src/drill/lanes.ts';
import { respondWith, startSite, useServers } from './servers.ts';

useServers();

const signal = AbortSignal.timeout(60_000);

test('opens a lane for each kind of connection and probes each one twice', async () => {
  const site = await startSite();
  let count = 0;
  site.behave((request, response) => respondWith(200, `page ${Math.ceil(++count / 5)}`)(request, response));
  const lanes = await openDrillLanes(site.targets, { signal });
  expect(lanes.map(({ client }) => client.way)).toEqual([
    'http, kept connection',
    'http, new connection',
    'https, kept connection',
    'https, new connection',
    'https, HTTP/2',
  ]);
  expect(site.seen).toHaveLength(10);
  expect(lanes.map(({ expected }) => expected)).toEqual(
    Array(5).fill({ status: 200, body: { empty: false } }),
  );
  for (const { client } of lanes) client.close();
});

test('requires that the page contains the given text', async () => {
  const site = await startSite();
  const [lane, ...others] = await openDrillLanes(site.targets, {
    text: 'page of',
    signal,
    probeIntervalMs: 0,
  });
  expect(lane?.expected).toEqual({ status: 200, body: { text: 'page of' } });
  for (const { client } of [lane, ...others].flatMap((each) => each ?? [])) client.close();
  await expect(openDrillLanes(site.targets, { text: 'nope', signal, probeIntervalMs: 0 })).rejects.toThrow(
    '"nope"',
  );
});

test('fails if a node does not serve the site', async () => {
  const site = await startSite();
  const unreachable = site.targets.map((target) => ({ ...target, node: 'node3', port: 1 }));
  await expect(
    openDrillLanes([...site.targets, ...unreachable], { signal, probeIntervalMs: 0 }),
  ).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringMatching(
      /^Cannot reach https?:..shop.lab.page through node3: the connection was refused\.$/,
    ),
  });
});

test("rejects with the signal's reason when it is aborted", async () => {
  const site = await startSite();
  site.behave(() => undefined);
  const controller = new AbortController();
  const opening = openDrillLanes(site.targets, { signal: controller.signal, probeIntervalMs: 0 });
  controller.abort(new Error('gone'));
  await expect(opening).rejects.toThrow('gone');
});

test.each<[unknown, string]>([
  [Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' }), 'the connection was reset'],
  [new Error('socket hang up'), 'socket hang up'],
  [Object.assign(new Error(''), { code: 'ETIMEDOUT' }), 'ETIMEDOUT'],
  ['odd', 'odd'],
])('describes the error %s as %s', (thrown, description) => {
  expect(describeRequestError(thrown)).toBe(description);
});

import { expect, test } from 'vitest';
import { createHealthTracker, type IngressReport } from '../../../../src/handlers/ingress/serving-nodes.ts';

const member = { name: 'n1', address: '127.0.0.1', state: 'alive' } as const;
const fact = { serving: true, error: '', addresses: [] };

/** Returns a function that tracks one node for some seconds, and returns its health in each. */
function setUp() {
  let now = 0;
  let accepts = true;
  const track = createHealthTracker(
    async () => accepts,
    () => now,
  );
  return async (seconds: number, changes: Partial<IngressReport> = {}, haproxyAccepts = true) => {
    accepts = haproxyAccepts;
    const results = [];
    for (let second = 0; second < seconds; second++, now += 1_000)
      results.push((await track([{ member, fact, isReached: true, ...changes }]))[0]?.health);
    return results;
  };
}

test.each<[string, Partial<IngressReport>]>([
  ['peer is down', { isReached: false }],
  ['peer is starting', { fact: undefined }],
  ['Consul agent is down', { member: { ...member, state: 'failed' } }],
])('a node whose %s is down only after 60 s', async (_, changes) => {
  const run = setUp();
  expect(await run(20, changes)).not.toContain('down');
  expect(await run(1)).toEqual(['serving']);
  expect((await run(70, changes)).indexOf('down')).toBe(60);
});

test('a node is down after two failed probes, and no longer once a long partition heals', async () => {
  const run = setUp();
  expect((await run(100, { isReached: false }, false)).indexOf('down')).toBe(1);
  expect(await run(1, { isReached: false })).toEqual(['uncertain']);
});

test('the recovery delay doubles with each outage, and resets after ten quiet minutes', async () => {
  const run = setUp();
  const delays = [];
  for (const servingSeconds of [70, 70, 70, 70, 700, 70]) {
    expect(await run(1, { fact: { ...fact, error: 'Caddy is not responding' } })).toEqual(['down']);
    delays.push((await run(servingSeconds)).indexOf('serving'));
  }
  expect(delays).toEqual([5, 10, 20, 40, 60, 5]);
});

test.each([
  ['is omitted if clients reach another node only publicly', [], ['203.0.113.2'], []],
  ['is used if it is configured', ['127.0.0.1'], ['203.0.113.2'], ['127.0.0.1']],
  ['is used in a private cluster', [], ['127.0.0.2', '2001:db8::2'], ['127.0.0.1']],
])('the private cluster address of a node %s', async (_, own, others, expected) => {
  const track = createHealthTracker(async () => true, Date.now);
  const [node] = await track([
    { member, isReached: true, fact: { ...fact, addresses: own } },
    { member: { ...member, name: 'n2' }, isReached: true, fact: { ...fact, addresses: others } },
  ]);
  expect(node).toMatchObject({ health: 'serving', addresses: expected });
  expect(node?.reason.includes('publicAddresses')).toBe(expected.length === 0);
  expect(node?.hasPrivateDefault ?? false).toBe(own.length === 0 && expected.length > 0);
});

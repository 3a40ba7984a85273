import { expect, test } from 'vitest';
import { createWarning, warningProgress } from '../../../src/lib/warnings.ts';
import type { PeerConnection } from '../../../src/rpc/connection.ts';
import { createUiSession } from '../../../src/ui/session.ts';

test('a second drill is rejected while one is running', async () => {
  const { operations } = createUiSession({
    connection: () => new Promise(() => undefined), // The first drill waits here forever.
    discard: () => undefined,
  });
  operations.start('Drill', { app: 'shop' });
  const next = operations.start('Drill', { app: 'blog' });
  const errorOfSecond = () => operations.all.get().find(({ id }) => id === next)?.error;
  await expect
    .poll(errorOfSecond)
    .toMatchObject({ code: 'refused', message: 'Another drill is already running from this machine.' });
  expect(operations.all.get().filter(({ ended }) => ended === undefined)).toHaveLength(1);
});

const { signal } = new AbortController();

function planWith(connection: object, request: object): Promise<object[]> {
  const session = createUiSession({
    connection: async () => connection as PeerConnection,
    discard: () => undefined,
  });
  return Array.fromAsync(session.call('Plan', request, signal));
}

test.each([
  ['0.4.0', 'rejected'],
  ['0.5.0', 'fulfilled'],
])('with a peer of %s, the plan of an `Up` is %s', async (version, status) => {
  const call = async ({ path }: { path: string }) =>
    path.endsWith('/Nodes')
      ? { checksProxyLabels: true, checksAddresses: version !== '0.4.0' }
      : { plan: {} };
  expect(await Promise.allSettled([planWith({ call }, { up: { unpublish: [80] } })])).toMatchObject([
    { status, ...(status === 'rejected' && { reason: { code: 'refused' } }) },
  ]);
});

test.each([
  ['rename', 'Rename'],
  ['changesource', 'ChangeSource'],
])('the plan of `%s` is a dry run of %s, with its warnings', async (key, method) => {
  async function* stream({ path }: { path: string }, request: object) {
    yield warningProgress('shop', createWarning('step-failed', { message: 'The domain stays.' }));
    yield { plan: { path, request } };
  }
  expect(await planWith({ stream }, { [key]: { app: 'shop', planOnly: false } })).toMatchObject([
    {
      plan: { path: `/covey.v1.Cluster/${method}`, request: { app: 'shop', planOnly: true } },
      warnings: ['The domain stays.'],
    },
  ]);
});

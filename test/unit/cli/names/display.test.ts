import { expect, it } from 'vitest';
import { withShortNames } from '../../../../src/cli/names/display.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { PeerConnection } from '../../../../src/rpc/connection.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';

const SHOP = 'shop_master.ddb14';
const listShop = async () => ({ apps: [{ name: SHOP }] });

/** Returns a display for a fake peer that sends `replies` to every call except Apps. */
function setUp(listApps: () => Promise<object>, ...replies: object[]) {
  const counts = { apps: 0 };
  const peer = {
    call: async ({ path }: { path: string }) => {
      if (path !== clusterMethods.Apps.path) return replies[0];
      counts.apps++;
      return await listApps();
    },
    async *stream() {
      yield* replies;
    },
  } as unknown as PeerConnection;
  return { counts, ...withShortNames(peer, new AbortController().signal) };
}

it('requests the app list once for all messages', async () => {
  const { connection, shorten, counts } = setUp(listShop, { problems: [`${SHOP} is down.`] });
  expect(await connection.call(clusterMethods.Status, {})).toEqual({ problems: ['shop is down.'] });
  expect(await shorten(`Deploy ${SHOP}.`)).toBe('Deploy shop.');
  expect(counts.apps).toBe(1);
});

it('reuses the app list that the command requested', async () => {
  const { connection, shorten, counts } = setUp(listShop);
  await connection.call(clusterMethods.Apps, {});
  expect(await shorten(SHOP)).toBe('shop');
  expect(counts.apps).toBe(1);
});

it('does not request the app list if no message has a long name', async () => {
  const { connection, counts } = setUp(listShop, { containers: [{ app: SHOP }], problems: ['n1 is down.'] });
  await connection.call(clusterMethods.Status, {});
  expect(counts.apps).toBe(0);
});

it.each([
  ['fails', () => Promise.reject(new CoveyError('denied', 'Not allowed.'))],
  ['never returns', () => new Promise<never>(() => undefined)],
])('keeps full names and does not retry if the Apps call %s', async (_, listApps) => {
  const { shorten, counts } = setUp(listApps);
  expect([await shorten(SHOP), await shorten(SHOP)]).toEqual([SHOP, SHOP]);
  expect(counts.apps).toBe(1);
});

it('shortens the names in the plan of a first deploy, except for its app field', async () => {
  const progress = (title: string) => ({ plan: { app: SHOP, steps: [{ title }] }, step: null });
  const { connection } = setUp(async () => ({ apps: [] }), progress('create volume shopmasterddb14_data'));
  expect(await Array.fromAsync(connection.stream(clusterMethods.Deploy, {}))).toEqual([
    progress('create volume data'),
  ]);
});

it('does not give two apps that one command restores the same short name', async () => {
  const staging = 'shop_staging.ddb14';
  const plans = [SHOP, staging].map((app) => ({ plan: { app, steps: [] }, step: null }));
  const { connection, shorten } = setUp(async () => ({ apps: [] }), ...plans);
  await Array.fromAsync(connection.stream(clusterMethods.Restore, {}));
  expect(await shorten(`${staging} failed.`)).toBe('shop_staging failed.');
});

it('names the app of the latest request in a suggested command, and no app of an earlier one', async () => {
  const { connection, shorten } = setUp(listShop, {});
  const hint = 'APP is down. Run `covey snapshot list APP`, then `covey cp FILE APP:SERVICE:PATH`.';
  await connection.call(clusterMethods.App, { app: SHOP });
  expect(await shorten(hint)).toBe(
    `APP is down. Run \`covey snapshot list ${SHOP}\`, then \`covey cp FILE ${SHOP}:SERVICE:PATH\`.`,
  );
  await connection.call(clusterMethods.Status, {});
  expect(await shorten(hint)).toBe(hint);
});

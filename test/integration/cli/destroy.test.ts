import { expect, it } from 'vitest';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const shop = { name: 'shop_master.ddb14', repo: 'https://h/shop', branch: 'master', master: 'n1' };
const cart = { ...shop, name: 'shop_cart.ddb14', branch: 'cart' };

async function destroy(...args: string[]) {
  const destroyed: string[] = [];
  const served = await startFakePeer({
    Apps: async () => ({ apps: [shop, cart] }),
    async *Destroy({ repo, branch }) {
      destroyed.push(`${repo} ${branch}`);
      yield { outcome: { app: cart.name } };
    },
  });
  return { ...(await covey(['app', 'destroy', ...args, '--yes', ...peerArgs(served)])), destroyed };
}

it.each([[[cart.name]], [[cart.repo, 'cart']]])('covey destroy %j removes that app', async (args) => {
  expect(await destroy(...args)).toMatchObject({ exitCode: 0, destroyed: ['https://h/shop cart'] });
});

it('covey destroy removes nothing if the name fits several apps', async () => {
  expect(await destroy('shop')).toMatchObject({ stderr: expect.stringContaining(cart.name), destroyed: [] });
});

it.each([
  ['', true],
  ['n2', false],
])("covey preview with the slave %j warns that it runs on the live app's node: %s", async (slave, warns) => {
  const served = await startFakePeer({
    Apps: async () => ({ apps: [{ ...shop, slave }] }),
    async *Deploy() {
      yield { outcome: { app: cart.name } };
    },
    Follow: async () => ({}),
  });
  const { stdout, exitCode } = await covey(['app', 'preview', shop.name, 'cart', ...peerArgs(served)]);
  expect([exitCode, stdout.includes(`runs on n1, the master of shop,`)]).toEqual([0, warns]);
});

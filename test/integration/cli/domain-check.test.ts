import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

test('tests the ports from the client too, and exits with 1 if one is open only to the node', async () => {
  const site = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  onTestFinished(() => void site.close());
  await once(site, 'listening');
  const { port } = site.address() as AddressInfo;
  const open = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  onTestFinished(() => void open.close());
  await once(open, 'listening');
  const ports = [(open.address() as AddressInfo).port, port];
  const served = await startFakePeer({
    CheckDomain: async ({ host }) => ({
      host,
      node: 'node1',
      steps: ['dns', 'ports'].map((name) => ({ name, state: 'ok', message: 'It works.' })),
      ports: ports.map((each) => ({ address: '127.0.0.1', port: each, node: 'node2', fromNode: 'open' })),
    }),
  });
  const check = (...flags: string[]) =>
    covey(['domain', 'check', 'shop.test', ...flags, ...peerArgs(served)]);

  const healthy = await check();
  expect(healthy).toMatchObject({ exitCode: 0, stderr: '' });
  expect(healthy.stdout).toMatch(
    /^STEP +STATE +FOUND\ndns +ok +It works.\n.*from this machine.\n\nAll is well.$/,
  );

  await once(site.close(), 'close');
  const [text, json] = await Promise.all([check(), check('--json')]);
  expect([text.exitCode, json.exitCode]).toEqual([1, 1]);
  expect(text.stdout.split('\n').slice(-2)).toEqual([
    `First failed step: ports. Port ${port} of 127.0.0.1 (node2) refuses connections from this machine, but is open to node1.`,
    expect.stringContaining(`Fix: Allow TCP ${port} from all addresses`),
  ]);
  expect(JSON.parse(json.stdout)).toMatchObject({
    failedStep: 'ports',
    ports: [{ fromClient: 'open' }, { fromClient: 'refused' }],
  });
});

import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const container = { node: 'node2', container: 'shop-db-1' };

test('listens on loopback, survives a failed connection, and exits when the user is revoked', async () => {
  const revoked = Promise.withResolvers<never>();
  let connections = 0;
  const served = await startFakePeer({
    async *PortForward() {
      yield container;
      await revoked.promise;
    },
    async *ForwardConnection(inputs) {
      if (connections++ === 0) throw new CoveyError('refused', 'Nothing listens.');
      yield { connected: container };
      for await (const { data } of inputs) if (data) yield { data };
      yield { end: true };
    },
  });
  const running = covey(['port-forward', 'shop', '0:db:5432', '--json', ...peerArgs(served)]);
  const lines = createInterface(running.stdout)[Symbol.asyncIterator]();
  const nextLine = async () => JSON.parse((await lines.next()).value);
  const { listening } = await nextLine();
  expect(listening).toMatchObject({ address: '127.0.0.1', service: 'db', port: 5432, node: 'node2' });
  const open = () => connect(listening.localPort, '127.0.0.1');

  expect(await once(open().resume(), 'error')).toMatchObject([{ code: 'ECONNRESET' }]);
  expect(await nextLine()).toMatchObject({ failed: { code: 'refused', message: 'Nothing listens.' } });
  expect(await text(open().end('ping'))).toBe('ping');
  expect(await nextLine()).toMatchObject({ connected: container });

  const taken = await covey(['port-forward', 'shop', `${listening.localPort}:db:5432`, ...peerArgs(served)]);
  expect(taken.stderr).toContain(`127.0.0.1:${listening.localPort}: the port is already in use`);

  const closed = once(open().resume(), 'close');
  await nextLine();
  revoked.reject(new CoveyError('denied', 'alice is blocked.'));
  await closed;
  expect(await running).toMatchObject({ failed: true, stderr: expect.stringContaining('alice is blocked.') });
});

test('exits with status 0 on Ctrl-C', async () => {
  const served = await startFakePeer({
    async *PortForward(_, { signal }) {
      yield container;
      await once(signal, 'abort');
    },
  });
  const running = covey(['port-forward', 'shop', '0:db:5432', ...peerArgs(served)]);
  await once(running.stdout, 'data');
  running.kill('SIGINT');
  expect(await running).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('to db:5432 on node2'),
  });
});

import { type AddressInfo, createServer } from 'node:net';
import { expect, it } from 'vitest';
import { isMachineReachable } from '../../../src/rpc/reachability.ts';

it('a machine is reachable if it accepts or refuses the connection', async () => {
  const server = createServer((socket) => socket.end());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  expect(await isMachineReachable('127.0.0.1', port)).toBe(true);
  await new Promise((resolve) => server.close(resolve));
  expect(await isMachineReachable('127.0.0.1', port)).toBe(true);
});

it('a machine is unreachable if the connection fails in another way', async () => {
  // TCP cannot connect to a multicast address.
  expect(await isMachineReachable('224.0.0.1', 7700)).toBe(false);
});

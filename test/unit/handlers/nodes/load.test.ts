import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';
import { createLoadMeter, totalNetworkBytes } from '../../../../src/handlers/nodes/load.ts';

/** The kernel's format: eight columns for received traffic, then eight for sent traffic. */
const DEVICES = `Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed
    lo: 1000 1 0 0 0 0 0 0 1000 1 0 0 0 0 0 0
  eth0: 500 5 0 0 0 0 0 0 70 7 0 0 0 0 0 0
enp3s0:4000 5 0 0 0 0 0 0 300 7 0 0 0 0 0 0
docker0: 9 5 0 0 0 0 0 0 9 7 0 0 0 0 0 0
veth1a2b@if5: 9 5 0 0 0 0 0 0 9 7 0 0 0 0 0 0
eth0.12: 9 5 0 0 0 0 0 0 9 7 0 0 0 0 0 0
`;

it('counts only the traffic of physical interfaces', () => {
  expect(totalNetworkBytes(DEVICES)).toBe(4_870);
});

it('measures the load of this machine', async () => {
  let now = 0;
  const measure = createLoadMeter(tmpdir(), () => now);
  expect(await measure()).toMatchObject({ networkBytes: 0, cpus: expect.any(Number) });
  now = 1_000;
  const { networkBytes, storeBytes } = await measure();
  expect(networkBytes).toBeGreaterThanOrEqual(0);
  expect(storeBytes).toBeGreaterThan(0);
});

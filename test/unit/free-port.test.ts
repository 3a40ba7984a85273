import { expect, it } from 'vitest';
import { freePort } from '../support/free-port.ts';

it('never returns a port twice, although no caller listens on it yet', async () => {
  // Independent random choices would repeat about 29 of these ports.
  const ports = [];
  for (let count = 0; count < 1_000; count++) ports.push(await freePort());
  expect(new Set(ports).size).toBe(ports.length);
});

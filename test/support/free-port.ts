import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { hasCode } from '../../src/lib/files.ts';

// This range is below the ephemeral ports, which the kernel can assign to any program's connection
// at any time.
const [MIN_PORT, MAX_PORT_EXCLUSIVE] = [15_000, 32_000];

/** A caller may ask for several ports before it listens on any of them. */
const usedPorts = new Set<number>();

/**
 * Returns a loopback port that is unused now and that no outgoing connection can occupy before the
 * caller listens on it.
 */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(MIN_PORT, MAX_PORT_EXCLUSIVE);
    if (usedPorts.has(port)) continue;
    usedPorts.add(port);
    const server = createServer().listen(port, '127.0.0.1');
    try {
      await once(server, 'listening');
    } catch (thrown) {
      if (hasCode(thrown, 'EADDRINUSE')) continue;
      throw thrown;
    }
    await new Promise((resolve) => server.close(resolve));
    return port;
  }
}

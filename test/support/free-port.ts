import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { hasCode } from '../../src/lib/files.ts';

// The system gives others to connections of any program, at any moment.
const [FIRST, END] = [15_000, 32_000];

/** A port of loopback that nobody listens on now, and that no connection takes before its user. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(FIRST, END);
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

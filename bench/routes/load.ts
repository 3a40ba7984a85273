import { connect, type Socket } from 'node:net';

/**
 * The concurrent connections, and the requests that each sends per batch. The client must not be
 * the bottleneck.
 */
const CONNECTIONS = 32;
const PIPELINED = 16;

/**
 * Measures the requests per second that get status 200, on keep-alive connections that rotate
 * through the hosts. Checks the status and the body of each response.
 */
export async function requestsPerSecond(
  {
    address,
    hosts,
    body,
    seconds,
  }: { address: string; hosts: readonly string[]; body: string; seconds: number },
  signal: AbortSignal,
): Promise<{ rate: number; answered: number }> {
  const batches = batched(hosts);
  const status = 'HTTP/1.1 200 ';
  const end = `\r\n\r\n${body}`;
  let next = 0;
  let answered = 0;
  const sockets = new Set<Socket>();
  const startedAt = performance.now();
  const deadline = startedAt + seconds * 1000;
  const runConnection = () =>
    new Promise<void>((resolve, reject) => {
      const socket = connect(80, address);
      sockets.add(socket);
      socket.setEncoding('latin1').setNoDelay(true);
      let received = '';
      const send = () => {
        received = '';
        socket.write(batches[next++ % batches.length] ?? '');
      };
      const fail = (reason: string) => reject(new Error(`${address} ${reason}: ${received.slice(0, 200)}`));
      socket.on('connect', send);
      socket.on('error', reject);
      socket.on('close', () => fail(`closed a connection after ${answered} answers`));
      socket.on('data', (chunk: string) => {
        received += chunk;
        if (!received.endsWith(end) || received.split(end).length <= PIPELINED) return;
        if (received.split(status).length !== PIPELINED + 1) return fail('answered otherwise');
        answered += PIPELINED;
        if (signal.aborted || performance.now() > deadline) resolve();
        else send();
      });
      socket.setTimeout(10_000, () => fail('does not answer'));
    });
  try {
    await Promise.all(Array.from({ length: CONNECTIONS }, runConnection));
  } finally {
    for (const socket of sockets) socket.removeAllListeners('close').destroy();
  }
  signal.throwIfAborted();
  return { answered, rate: answered / ((performance.now() - startedAt) / 1000) };
}

/** Builds the batches. Each one contains hosts from all over the list. */
function batched(hosts: readonly string[]): Buffer[] {
  const count = Math.ceil(hosts.length / PIPELINED);
  return Array.from({ length: count }, (_, batch) => {
    const chosen = Array.from({ length: PIPELINED }, (__, at) => hosts[(at * count + batch) % hosts.length]);
    return Buffer.from(chosen.map((host) => `GET / HTTP/1.1\r\nHost: ${host}\r\n\r\n`).join(''));
  });
}

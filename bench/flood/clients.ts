// The HTTP clients of the flood benchmark. They reuse connections, or the load generator would take one of two cores.
import { once } from 'node:events';
import { Agent, get } from 'node:http';
import { type ClientHttp2Session, connect } from 'node:http2';
import { text } from 'node:stream/consumers';

const HTTP2_CONNECTIONS = 16;

export interface FloodClient extends Disposable {
  /** Returns the status of a complete response. The benchmark plays a CDN that reports `address`. */
  get(path: string, address: string, signal: AbortSignal): Promise<number | undefined>;
}

export function createHttp2Client(via: string, host: string, ca: string): FloodClient {
  const connections = new Map<number, ClientHttp2Session>();
  let sentCount = 0;
  const nextConnection = () =>
    connections.getOrInsertComputed(sentCount++ % HTTP2_CONNECTIONS, (key) => {
      const forget = () => void connections.delete(key);
      return connect(`https://${via}`, { ca, servername: host }).on('error', forget).on('goaway', forget);
    });
  return {
    async get(path, address, signal) {
      const headers = { ':authority': host, ':path': path, 'x-forwarded-for': address };
      const stream = nextConnection().request(headers, { signal }).end();
      const [[response]] = await Promise.all([once(stream, 'response', { signal }), text(stream)]);
      return response[':status'];
    },
    [Symbol.dispose]() {
      for (const connection of connections.values()) connection.destroy();
    },
  };
}

/** Returns a client for a port that plain Compose has published. */
export function createPlainClient(via: string, host: string, port: number): FloodClient {
  const agent = new Agent({ keepAlive: true });
  return {
    async get(path, _address, signal) {
      const [response] = await once(
        get({ host: via, port, path, headers: { host }, agent, signal }),
        'response',
      );
      await text(response);
      return response.statusCode;
    },
    [Symbol.dispose]: () => agent.destroy(),
  };
}

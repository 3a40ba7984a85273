import { once } from 'node:events';
import {
  createServer as createHttpServer,
  type IncomingMessage,
  request,
  type ServerResponse,
} from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { type Page, requestSite, type SiteRequest } from '../../../lab/http-client.ts';
import { asHttpConnection } from '../../../src/lib/http-connection.ts';
import { createSelfSignedCertificate } from '../../../src/proxy/certificates/self-signed.ts';
import { eventually } from '../../e2e/support.ts';

/** The header with which a test selects the connector for its request, by the address of its node. */
const NODE_HEADER = 'edge-node';

export type Edge = Awaited<ReturnType<typeof startEdge>>;

/**
 * Starts a stand-in for a tunnel provider on an address of this machine. It terminates TLS for
 * `host`, and sends each request over a connection that a connector has opened (`connector.pl`).
 */
export async function startEdge(address: string, host: string) {
  const idle = new Set<Socket>();
  const open = new Set<Socket>();
  const tokens = new WeakMap<Socket, string>();
  let clientAddress: string | undefined;

  const connectors = createServer((socket) => {
    open.add(socket);
    socket.on('error', () => undefined); // A connector that stops resets its connections.
    socket.on('close', () => {
      idle.delete(socket);
      open.delete(socket);
    });
    socket.once('data', (line) => {
      tokens.set(socket, String(line).trim());
      idle.add(socket);
    });
  });

  function takeConnection(node: string): Socket | undefined {
    const socket = [...idle].find(({ remoteAddress }) => remoteAddress === node);
    if (socket) idle.delete(socket);
    return socket;
  }

  async function forward(scheme: string, incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { [NODE_HEADER]: node, ...own } = incoming.headers;
    const socket = await eventually(async () => takeConnection(String(node)), Boolean, 15_000, 20);
    clientAddress = incoming.socket.remoteAddress;
    const forwarded = { 'x-forwarded-for': clientAddress, 'x-forwarded-proto': scheme };
    const outgoing = request({
      method: incoming.method,
      path: incoming.url,
      headers: { ...own, ...forwarded, connection: 'close' },
      createConnection: () => asHttpConnection(socket),
    });
    outgoing.on('error', () => response.destroy());
    const [origin] = await once(incoming.pipe(outgoing), 'response');
    origin.pipe(response.writeHead(origin.statusCode, origin.headers));
  }

  const forwardAs = (scheme: string) => (incoming: IncomingMessage, response: ServerResponse) =>
    forward(scheme, incoming, response).catch((thrown: Error) => response.destroy(thrown));
  const { certificate, key } = await createSelfSignedCertificate(host);
  const servers = {
    connectors,
    http: createHttpServer(forwardAs('http')),
    https: createHttpsServer({ cert: certificate, key }, forwardAs('https')),
  };
  for (const server of Object.values(servers)) await once(server.listen(0, address), 'listening');
  const portOf = (server: Server) => (server.address() as AddressInfo).port;

  return {
    /** The address and port to which connectors connect. */
    endpoint: `${address}:${portOf(connectors)}`,
    /** Returns the last client's address. Docker's masquerading can change it, even on this machine. */
    clientAddress: () => clientAddress,
    /** Returns the addresses of the nodes whose connector has presented this token, sorted. */
    nodesWith: (token: string): string[] => [
      ...new Set(
        [...idle].flatMap((socket) => (tokens.get(socket) === token && socket.remoteAddress) || []).sort(),
      ),
    ],
    /** Sends a request through the connector at the address `node`. It uses TLS if `ca` is set. */
    send(node: string, { ca, headers, ...rest }: Omit<SiteRequest, 'via'>): Promise<Page> {
      const target = ca ? { port: portOf(servers.https), ca: certificate } : { port: portOf(servers.http) };
      return requestSite({ ...rest, ...target, via: address, headers: { ...headers, [NODE_HEADER]: node } });
    },
    close(): void {
      for (const server of Object.values(servers)) server.close();
      for (const socket of open) socket.destroy();
    },
  };
}

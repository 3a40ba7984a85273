// A program that serves the lab's registry as Docker Hub does: with tokens, a pull limit per client
// address, and the same headers and error text. It runs in a container, and logs each counted pull.
import { readFileSync } from 'node:fs';
import { request as httpRequest, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer } from 'node:https';

const [registry] = process.argv.slice(2);
const WINDOW_SECONDS = 21_600;
const LIMIT_ERROR = {
  code: 'TOOMANYREQUESTS',
  message:
    'You have reached your unauthenticated pull rate limit. https://www.docker.com/increase-rate-limit',
};
const pullsByClient = new Map<string, number>();

function sendJson(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

/** Sets the rate limit headers, and returns false if the limit forbids the request. HEAD is free. */
function admitManifestRequest(request: IncomingMessage, response: ServerResponse): boolean {
  const client = request.socket.remoteAddress ?? '';
  const limit = Number(readFileSync('/hub/limit', 'utf8'));
  const pulls = pullsByClient.get(client) ?? 0;
  response.setHeader('ratelimit-limit', `${limit};w=${WINDOW_SECONDS}`);
  response.setHeader('ratelimit-remaining', `${Math.max(0, limit - pulls)};w=${WINDOW_SECONDS}`);
  response.setHeader('docker-ratelimit-source', client);
  if (request.method !== 'GET') return true;
  if (pulls >= limit) return false;
  pullsByClient.set(client, pulls + 1);
  process.stdout.write(`${client} ${request.url}\n`);
  return true;
}

function forward(request: IncomingMessage, response: ServerResponse): void {
  const options = { method: request.method, headers: { accept: request.headers.accept ?? '*/*' } };
  httpRequest(`http://${registry}${request.url}`, options, (reply) => {
    reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers));
  })
    .on('error', (error) => response.destroy(error))
    .end();
}

function handle(request: IncomingMessage, response: ServerResponse): void {
  const path = request.url ?? '';
  if (path.startsWith('/token')) {
    sendJson(response, 200, { token: 'anonymous', access_token: 'anonymous', expires_in: 300 });
  } else if (request.headers.authorization !== 'Bearer anonymous') {
    const challenge = 'Bearer realm="https://auth.docker.io/token",service="registry.docker.io"';
    response.setHeader('www-authenticate', challenge);
    sendJson(response, 401, { errors: [{ code: 'UNAUTHORIZED', message: 'authentication required' }] });
  } else if (path.includes('/manifests/') && !admitManifestRequest(request, response)) {
    sendJson(response, 429, { errors: [LIMIT_ERROR] });
  } else if (path.startsWith('/v2/ratelimitpreview/test/')) {
    sendJson(response, 200, {});
  } else forward(request, response);
}

const certificate = { cert: readFileSync('/hub/node.pem'), key: readFileSync('/hub/node.key') };
createServer(certificate, handle).listen(443, '0.0.0.0');

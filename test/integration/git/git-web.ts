import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { baseEnvironment } from '../../../src/lib/command.ts';

/** Options of the test web server for git repositories. */
interface WebSettings {
  /** Forwards the client's request for protocol v2, which few servers do. */
  speaksV2?: boolean;
  /** Serves only static files, without git's HTTP backend. */
  isPlain?: boolean;
  /** Git LFS objects by their SHA-256. If absent, the server does not support Git LFS. */
  lfs?: ReadonlyMap<string, Uint8Array>;
}

/** Serves the repositories in a directory over HTTP on loopback, using `git http-backend`. */
export async function serveGit(
  root: string,
  settings: WebSettings = {},
): Promise<{ url: string; close: () => void }> {
  const server = createServer((request, response) => {
    const { pathname } = new URL(request.url ?? '/', 'http://x');
    const handler = settings.isPlain ? files : pathname.includes('/info/lfs/') ? lfs : backend;
    handler(request, response).catch((error) => response.destroy(error));
  });

  async function files(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname } = new URL(request.url ?? '/', 'http://x');
    // The path is a directory or does not exist.
    const body = await readFile(path.join(root, pathname)).catch(() => null);
    response.writeHead(body === null ? 404 : 200).end(body);
  }

  async function backend(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url ?? '/', 'http://x');
    const protocol = request.headers['git-protocol'];
    const child = spawn('git', ['http-backend'], {
      env: {
        ...baseEnvironment,
        GIT_PROJECT_ROOT: root,
        GIT_HTTP_EXPORT_ALL: '1',
        PATH_INFO: pathname,
        QUERY_STRING: `${searchParams}`,
        REQUEST_METHOD: request.method ?? 'GET',
        CONTENT_TYPE: request.headers['content-type'] ?? '',
        HTTP_CONTENT_ENCODING: request.headers['content-encoding'] ?? '',
        REMOTE_ADDR: '127.0.0.1',
        ...(settings.speaksV2 && { GIT_PROTOCOL: `${protocol}` }),
      },
      stdio: ['pipe', 'pipe', 'ignore'],
    });
    request.pipe(child.stdin);
    let head = Buffer.alloc(0);
    for await (const chunk of child.stdout) {
      if (response.headersSent) {
        response.write(chunk);
        continue;
      }
      head = Buffer.concat([head, chunk]);
      const end = head.indexOf('\r\n\r\n');
      if (end < 0) continue;
      const headers = head
        .toString('latin1', 0, end)
        .split('\r\n')
        .map((line) => line.split(': '));
      const status = headers.find(([name]) => name === 'Status')?.[1] ?? '200';
      for (const [name = '', value = ''] of headers) if (name !== 'Status') response.setHeader(name, value);
      response.writeHead(Number.parseInt(status, 10)).write(head.subarray(end + 4));
    }
    response.end();
  }

  /** Implements downloads through the Git LFS batch API. */
  async function lfs(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const stored = settings.lfs;
    const name = path.basename(request.url ?? '');
    if (stored?.has(name)) return void response.end(stored.get(name));
    if (stored === undefined || name !== 'batch') return void response.writeHead(404).end();
    const { objects } = JSON.parse((await request.toArray()).join('')) as {
      objects: { oid: string; size: number }[];
    };
    const found = objects.map((object) => ({
      ...object,
      ...(stored.has(object.oid)
        ? { actions: { download: { href: `${url}/info/lfs/${object.oid}` } } }
        : { error: { code: 404, message: 'Object does not exist' } }),
    }));
    response.setHeader('content-type', 'application/vnd.git-lfs+json');
    response.end(JSON.stringify({ transfer: 'basic', objects: found }));
  }

  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, close: () => void server.close() };
}

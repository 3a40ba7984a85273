import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import {
  formatProbedPage,
  parseHtmlTitle,
  waitForPage,
} from '../../../../../src/handlers/containers/isolated-copies/probes.ts';

const { signal } = new AbortController();
let server: Server | undefined;
afterEach(() => void server?.close());

/** Starts a server that responds with these statuses in order, and then repeats the last one. */
async function startServer(...statuses: number[]) {
  const asked: (string | undefined)[] = [];
  server = createServer(({ headers }, response) => {
    asked.push(headers.host);
    response.writeHead(statuses.length > 1 ? (statuses.shift() ?? 0) : (statuses[0] ?? 0));
    response.end('<html><title lang="en">\n Caps &amp; Hats </title>');
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const site = { scheme: 'http', host: 'shop.example.com', path: '/' } as const;
  return { asked, target: { node: 'n1', address: '127.0.0.1', port, site } };
}

it('retries a page until its status is below 500', async () => {
  const { asked, target } = await startServer(503, 404);
  const page = await waitForPage(target, { what: 'web:80', timeoutMs: 20_000, signal });
  expect(formatProbedPage(page)).toBe('404 “Caps & Hats”');
  expect(asked).toEqual(['shop.example.com', 'shop.example.com']);
});

it('fails with the last result if the page keeps returning 500 or the port is closed', async () => {
  const { target } = await startServer(500);
  const options = { what: 'web:80', timeoutMs: 700, signal };
  await expect(waitForPage(target, options)).rejects.toMatchObject({
    code: 'failed',
    message: 'web:80 responded with HTTP 500.',
  });
  server?.close();
  await once(server as Server, 'close');
  await expect(waitForPage(target, options)).rejects.toThrow(
    'web:80 does not respond: the connection was refused.',
  );
});

it.each([
  ['<p>none</p>', ''],
  ['<TITLE>a\u0007b</TITLE>', 'a b'],
  [`<title>${'x'.repeat(100)}</title>`, `${'x'.repeat(79)}…`],
])('parses the title of %j', (html, title) => {
  expect(parseHtmlTitle(html)).toBe(title);
});

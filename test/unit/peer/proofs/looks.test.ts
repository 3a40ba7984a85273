import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { pageOf, pageText, titleIn } from '../../../../src/peer/proofs/looks.ts';

const { signal } = new AbortController();
let server: Server | undefined;
afterEach(() => void server?.close());

/** A server that gives these statuses one after the other, the last one for ever. */
async function serving(...statuses: number[]) {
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

it('a page that is an error at first is asked for until it is none', async () => {
  const { asked, target } = await serving(503, 404);
  const page = await pageOf(target, { what: 'web:80', within: 20_000, signal });
  expect(pageText(page)).toBe('404 “Caps & Hats”');
  expect(asked).toEqual(['shop.example.com', 'shop.example.com']);
});

it('what stays an error is told, as is a port that nobody listens on', async () => {
  const { target } = await serving(500);
  const about = { what: 'web:80', within: 700, signal };
  await expect(pageOf(target, about)).rejects.toMatchObject({
    code: 'failed',
    message: 'web:80 responded with HTTP 500.',
  });
  server?.close();
  await once(server as Server, 'close');
  await expect(pageOf(target, about)).rejects.toThrow('web:80 does not respond: the connection was refused.');
});

it.each([
  ['<p>none</p>', ''],
  ['<TITLE>a\u0007b</TITLE>', 'a b'],
  [`<title>${'x'.repeat(100)}</title>`, `${'x'.repeat(79)}…`],
])('the title of %j', (html, title) => {
  expect(titleIn(html)).toBe(title);
});

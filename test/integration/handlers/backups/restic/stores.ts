import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished } from 'vitest';
import { createRestic, type Repository } from '../../../../../src/handlers/backups/restic/restic.ts';
import { runCommand } from '../../../../../src/lib/command.ts';
import { ifExists } from '../../../../../src/lib/files.ts';
import { installRestic } from '../../../../support/restic.ts';

export const { signal } = new AbortController();

export const PASSWORD = 'correct horse';

export const repositoryAt = (url: string, credentials: Repository['credentials'] = {}): Repository => ({
  url,
  password: PASSWORD,
  credentials,
});

/** Listens on a free port until the test ends. Returns the port. */
export async function listen(server: Server, address = '127.0.0.1'): Promise<number> {
  await once(server.listen(0, address), 'listening');
  onTestFinished(() => {
    server.close();
    server.closeAllConnections();
  });
  return (server.address() as AddressInfo).port;
}

/** Writes into a directory until its file system has no free block. */
export async function fillUp(directory: string): Promise<void> {
  const filler = join(directory, `filler-${randomBytes(4).toString('hex')}`);
  const { stderr } = await runCommand('dd', ['if=/dev/zero', `of=${filler}`, 'bs=4k'], { accept: [1] });
  expect(stderr).toContain('No space left');
}

/** Mounts a file system of this size on a new directory, until the test ends. */
export async function mountSmallDisk(directory: string, size: string): Promise<void> {
  await mkdir(directory, { recursive: true });
  await runCommand('mount', ['-t', 'tmpfs', '-o', `size=${size}`, 'tmpfs', directory]);
  onTestFinished(async () => void (await runCommand('umount', [directory])));
}

/** A temporary directory and a restic driver, with shortcuts to back up and restore random data. */
export async function resticFixture(options: Partial<Parameters<typeof createRestic>[0]> = {}) {
  await installRestic();
  const root = await mkdtemp(join(tmpdir(), 'covey-stores-'));
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  const restic = createRestic({ workDir: join(root, 'own'), ssh: async () => 'ssh', ...options });
  const sourceDir = join(root, 'source');
  await mkdir(join(sourceDir, 'data'), { recursive: true });
  const source = {
    directory: sourceDir,
    paths: ['data'],
    host: 'n1',
    tags: ['shop'],
    at: Date.now(),
    limit: 0,
  };
  return {
    root,
    restic,
    source,
    async backUp(repository: Repository, bytes = 1_000) {
      const content = randomBytes(bytes);
      await writeFile(join(sourceDir, 'data/file'), content);
      return { ...(await restic.save(repository, source, { signal })), content };
    },
    async expectRestore(repository: Repository, { id, content }: { id: string; content: Buffer }) {
      const into = await mkdtemp(join(root, 'restored-'));
      await restic.load(repository, { id, include: ['/data'], into }, { signal });
      expect((await readFile(join(into, 'data/file'))).equals(content)).toBe(true);
    },
  };
}

/** Serves a directory by restic's REST protocol. `intercept` may delay or reject a request. */
export async function restServer(directory: string, address = '127.0.0.1') {
  const server = {
    url: '',
    intercept: async (_method: string, _path: string): Promise<number | undefined> => undefined,
  };
  async function respond(request: IncomingMessage, response: ServerResponse) {
    const { method = '', headers } = request;
    const { pathname: path } = new URL(request.url ?? '', 'http://store');
    const body = await buffer(request);
    const status = await server.intercept(method, path);
    if (status !== undefined) return response.writeHead(status).end();
    // The layout of a local repository, so that restic can open the directory too.
    const file = join(directory, path.replace(/^\/data\/(\w\w)/, '/data/$1/$1'));
    if (method === 'POST' && path !== '/') {
      await mkdir(dirname(file), { recursive: true });
      await writeFile(file, body);
    }
    if (method === 'DELETE') await rm(file, { force: true });
    if (method === 'POST' || method === 'DELETE') return response.end();
    if (path.endsWith('/')) {
      const entries = (await ifExists(readdir(file, { recursive: true, withFileTypes: true }))) ?? [];
      const files = entries
        .filter((entry) => entry.isFile())
        .map(async ({ name, parentPath }) => ({ name, size: (await stat(join(parentPath, name))).size }));
      response.setHeader('content-type', 'application/vnd.x.restic.rest.v2');
      return response.end(JSON.stringify(await Promise.all(files)));
    }
    const content = await ifExists(readFile(file));
    if (content === undefined) return response.writeHead(404).end();
    const [, from = '0', to] = /bytes=(\d+)-(\d*)/.exec(headers.range ?? '') ?? [];
    const part = content.subarray(Number(from), to ? Number(to) + 1 : undefined);
    return response.writeHead(headers.range ? 206 : 200, { 'content-length': part.length }).end(part);
  }
  const http = createServer((request, response) => {
    respond(request, response).catch((error) => response.destroy(error));
  });
  server.url = `rest:http://${address}:${await listen(http, address)}/`;
  return server;
}

import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';
import { createContainerArchives } from '../../../../../src/handlers/files/copy/container-archives.ts';
import { toByteString } from '../../../../../src/lib/file-copy/entries.ts';

it('explains the failure of Docker versions that cannot copy past a file in a read-only mount', async () => {
  const directory = await mkdtemp(`${tmpdir()}/covey-archives-`);
  const docker = createServer((_request, response) => {
    response.writeHead(500, { 'content-type': 'application/json', connection: 'close' });
    response.end(JSON.stringify({ message: 'openat app/.env: read-only file system' }));
  });
  onTestFinished(async () => {
    docker.close();
    await rm(directory, { recursive: true });
  });
  await once(docker.listen(`${directory}/docker.sock`), 'listening');

  const archives = createContainerArchives(`${directory}/docker.sock`);
  const reading = archives.read('shop-web-1', toByteString('/etc'), AbortSignal.timeout(10_000));
  await expect(reading.next()).rejects.toMatchObject({
    message: expect.stringContaining('app/.env'),
    hint: expect.stringContaining('Paths in volumes can still be copied'),
  });
});

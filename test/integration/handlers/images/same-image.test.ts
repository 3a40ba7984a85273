import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createManifestReader } from '../../../../src/docker/images/manifests.ts';
import { createImageComparison } from '../../../../src/handlers/images/same-image.ts';
import { buildx } from '../../../support/docker-tools.ts';

const INDEX = 'application/vnd.oci.image.index.v1+json';
const MANIFEST = 'application/vnd.oci.image.manifest.v1+json';
const digestOf = (text: string) => `sha256:${createHash('sha256').update(text).digest('hex')}`;

it('compares two indexes by the manifests of the given architectures, and fetches each once', async () => {
  const stored = new Map<string, { body: string; mediaType: string }>();
  const fetched: string[] = [];
  const server = createServer((request, response) => {
    const digest = request.url?.split('/').at(-1) ?? '';
    const manifest = stored.get(digest);
    if (manifest === undefined) return void response.writeHead(404).end();
    if (request.method === 'GET') fetched.push(digest);
    const { body, mediaType } = manifest;
    const headers = {
      'content-type': mediaType,
      'content-length': body.length,
      'docker-content-digest': digest,
    };
    response.writeHead(200, headers).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const dockerConfig = await mkdtemp(join(tmpdir(), 'covey-manifests-'));
  onTestFinished(async () => {
    server.close();
    await rm(dockerConfig, { recursive: true });
  });
  const store = (mediaType: string, content: object) => {
    const body = JSON.stringify({ schemaVersion: 2, mediaType, ...content });
    stored.set(digestOf(body), { body, mediaType });
    return digestOf(body);
  };
  const single = store(MANIFEST, { layers: [] });
  const index = (amd64: string, arm64: string, attestation: string) => {
    const manifests = Object.entries({ amd64, arm64, unknown: attestation }).map(([architecture, digest]) => {
      const os = architecture === 'unknown' ? 'unknown' : 'linux';
      return { mediaType: MANIFEST, size: 1, digest, platform: { os, architecture } };
    });
    return store(INDEX, { manifests });
  };
  const running = index(single, digestOf('arm 1'), digestOf('attestation 1'));
  const newest = index(single, digestOf('arm 2'), digestOf('attestation 2'));

  const warnings: unknown[] = [];
  const isSameImage = createImageComparison({
    read: createManifestReader({ dockerConfig, buildx: await buildx() }),
    logger: { warn: (text: unknown) => void warnings.push(text) },
    signal: new AbortController().signal,
  });
  const image = `127.0.0.1:${(server.address() as AddressInfo).port}/shop:1`;
  const isSame = (from: string, ...architectures: string[]) =>
    isSameImage({ image, digests: [from, newest], architectures, tenant: undefined });

  expect(await isSame(running, 'amd64')).toBe(true);
  expect(await isSame(running, 'arm64')).toBe(false);
  expect(await isSame(running, 'amd64', 'arm64')).toBe(false);
  expect(await isSame(running, 'riscv64')).toBe(false);
  expect(fetched.toSorted()).toEqual([running, newest].toSorted());
  expect(await isSame(single, 'amd64')).toBe(true);
  for (let attempt = 0; attempt < 2; attempt++)
    expect(await isSame(digestOf('deleted'), 'amd64')).toBe(false);
  expect(warnings).toEqual([expect.stringContaining('Cannot read the platforms of')]);
});

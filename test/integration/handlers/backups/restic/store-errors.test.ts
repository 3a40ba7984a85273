import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { runCommand } from '../../../../../src/lib/command.ts';
import { startS3 } from '../../../../support/s3.ts';
import { listen, repositoryAt, resticFixture, signal } from './stores.ts';

const KEYS = { AWS_ACCESS_KEY_ID: 'some-key', AWS_SECRET_ACCESS_KEY: 'some-secret' };

it.each([
  [403, 'InvalidAccessKeyId', 'The AWS Access Key Id you provided does not exist in our records.', 'denied'],
  [403, 'SignatureDoesNotMatch', 'The request signature we calculated does not match', 'denied'],
  [400, 'ExpiredToken', 'The provided token has expired.', 'denied'],
  [400, 'SomethingNew', 'An error that covey has no pattern for', 'failed'],
])('reports the S3 error %i %s with its message', async (status, name, text, code) => {
  const { restic } = await resticFixture();
  const body = `<Error><Code>${name}</Code><Message>${text}</Message></Error>`;
  const port = await listen(createServer((_, response) => response.writeHead(status).end(body)));
  const repository = repositoryAt(`s3:http://127.0.0.1:${port}/bucket`, KEYS);
  await expect(restic.exists(repository, signal)).rejects.toMatchObject({
    code,
    message: expect.stringContaining(text),
  });
});

it('creates a missing bucket', async () => {
  const { root, restic } = await resticFixture();
  const s3 = await startS3(root);
  onTestFinished(s3.stop);
  const url = s3.url.replace('/backups/', '/new-bucket/');
  const repository = repositoryAt(url, { ...s3.credentials, RESTIC_CACERT: s3.certificate });
  expect(await restic.exists(repository, signal)).toBe(false);
  await restic.create(repository, signal);
  expect(await restic.exists(repository, signal)).toBe(true);
});

it('names RESTIC_CACERT if the certificate of the store is not trusted', async () => {
  const { root, restic } = await resticFixture();
  const [key, cert] = [join(root, 'key.pem'), join(root, 'cert.pem')];
  const request = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-keyout', key, '-out', cert];
  await runCommand('openssl', [...request, '-subj', '/CN=store', '-addext', 'subjectAltName=IP:127.0.0.1']);
  const tls = { key: await readFile(key), cert: await readFile(cert) };
  const port = await listen(createTlsServer(tls, (_, response) => response.writeHead(404).end()));
  const url = `rest:https://127.0.0.1:${port}/`;
  await expect(restic.exists(repositoryAt(url), signal)).rejects.toMatchObject({
    message: expect.stringContaining(`The TLS certificate of the backup store ${url} is not trusted.\n    `),
    hint: expect.stringContaining('RESTIC_CACERT'),
  });
  expect(await restic.exists(repositoryAt(url, { RESTIC_CACERT: cert }), signal)).toBe(false);
});

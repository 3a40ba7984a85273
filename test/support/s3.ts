import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from '../../src/lib/command.ts';
import { freePort } from './free-port.ts';

/** A running store. */
export interface S3 {
  /** As restic writes it. */
  url: string;
  credentials: { AWS_ACCESS_KEY_ID: string; AWS_SECRET_ACCESS_KEY: string };
  /** File of the certificate that it shows, of its own making. */
  certificate: string;
  stop(): Promise<void>;
}

/** An S3-compatible store on a free port, which keeps what it gets in the folder. */
export async function startS3(folder: string, address = '127.0.0.1'): Promise<S3> {
  const port = await freePort();
  const place = join(folder, 's3');
  await mkdir(place);
  const [key, certificate] = [join(folder, 's3.key'), join(folder, 's3.crt')];
  const self = ['-x509', '-newkey', 'rsa:2048', '-nodes', '-keyout', key, '-out', certificate];
  const name = ['-subj', '/CN=localhost', '-addext', `subjectAltName=IP:${address}`];
  await run('openssl', ['req', ...self, ...name]);
  // Without TLS restic sends signed pieces, which this server keeps as they come.
  const tls = ['--key', key, '--cert', certificate];
  const listens = ['-d', place, '-a', address, '-p', `${port}`];
  const args = [...listens, ...tls, '--configure-bucket', 'backups'];
  const server = spawn('node_modules/.bin/s3rver', args, { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(server.stdout, 'data');
  server.stdout.resume(); // it tells each request, and would wait for a reader
  return {
    url: `s3:https://${address}:${port}/backups/covey`,
    credentials: { AWS_ACCESS_KEY_ID: 'S3RVER', AWS_SECRET_ACCESS_KEY: 'S3RVER' },
    certificate,
    stop: async () => {
      server.kill();
      if (server.exitCode === null) await once(server, 'exit');
    },
  };
}

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { runCommand } from '../../src/lib/command.ts';
import { freePort } from './free-port.ts';

/** A running S3-compatible server. */
export interface S3 {
  /** The repository URL in restic's syntax. */
  url: string;
  credentials: { AWS_ACCESS_KEY_ID: string; AWS_SECRET_ACCESS_KEY: string };
  /** The path of the server's self-signed certificate. */
  certificate: string;
  stop(): Promise<void>;
}

/** Starts an S3-compatible server on a free port. It stores its objects under `directory`. */
export async function startS3(directory: string, address = '127.0.0.1'): Promise<S3> {
  const port = await freePort();
  const dataDirectory = join(directory, 's3');
  await mkdir(dataDirectory);
  const [key, certificate] = [join(directory, 's3.key'), join(directory, 's3.crt')];
  const selfSigned = ['-x509', '-newkey', 'rsa:2048', '-nodes', '-keyout', key, '-out', certificate];
  const subject = ['-subj', '/CN=localhost', '-addext', `subjectAltName=IP:${address}`];
  await runCommand('openssl', ['req', ...selfSigned, ...subject]);
  // Without TLS, restic sends signed chunks, which this server would store without decoding them.
  const tls = ['--key', key, '--cert', certificate];
  const listenArgs = ['-d', dataDirectory, '-a', address, '-p', `${port}`];
  const args = [...listenArgs, ...tls, '--configure-bucket', 'backups'];
  const server = spawn('node_modules/.bin/s3rver', args, { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(server.stdout, 'data');
  server.stdout.resume(); // the server logs each request and would block on a full pipe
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

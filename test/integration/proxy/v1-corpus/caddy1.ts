import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '../../../../lab/run.ts';
import { freePort } from '../../../support/free-port.ts';
import {
  type Case,
  type CorpusResponses,
  expandPlaceholders,
  type Placeholders,
  siteDir,
  visitAll,
} from './corpus.ts';
import { startUpstreams } from './upstreams.ts';

/**
 * Runs the cases against Caddy 1 and returns its responses.
 * @param binary the path of the Caddy 1 executable
 * @throws Error with Caddy's output if it rejects a CADDYFILE
 */
export async function runOnCaddy1(binary: string, cases: readonly Case[]): Promise<CorpusResponses> {
  const dir = await mkdtemp(join(tmpdir(), 'covey-caddy1-'));
  const upstreams = await startUpstreams('127.0.0.1');
  const port = await freePort();
  const served = join(dir, 'srv');
  const names: Placeholders = { ...upstreams.names, '/srv/site': join(served, 'site') };
  await cp(siteDir, join(served, 'site'), { recursive: true });
  // Caddy 1 serves its working directory for sites without a root.
  await mkdir(join(dir, 'empty'));
  const config = join(dir, 'Caddyfile');
  await writeFile(
    config,
    cases.map(({ caddyfile }) => onLoopback(expandPlaceholders(caddyfile, names))).join('\n'),
  );
  const options = ['-conf', config, '-http-port', `${port}`, '-https-port', `${await freePort()}`];
  const caddy = spawn(binary, [...options, '-disable-http-challenge', '-disable-tls-alpn-challenge'], {
    cwd: join(dir, 'empty'),
    env: { HOME: dir, CADDYPATH: join(dir, 'state') },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [caddy.stdout, caddy.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text;
    });
  }
  const exited = once(caddy, 'exit');
  try {
    await Promise.race([
      until(() => listens(port), {
        timeout: 20_000,
        every: 50,
        describe: () => `Caddy 1 does not listen: ${output}`,
      }),
      exited.then(() => Promise.reject(new Error(`Caddy 1 ended: ${output}`))),
    ]);
    const responses: Record<string, CorpusResponses[string]> = {};
    for (const each of cases) responses[each.name] = await visitAll(each, port, names);
    return responses;
  } finally {
    caddy.kill();
    await exited;
    upstreams.close();
    await rm(dir, { recursive: true, force: true });
  }
}

/** Adds `bind 127.0.0.1` to every site, because Caddy listens on all addresses by default. */
function onLoopback(caddyfile: string): string {
  return caddyfile.replaceAll(
    /^((?:https?:\/\/)?[a-z0-9-]+\.example\.com[^{\n]*)\{$/gm,
    '$1{\n  bind 127.0.0.1',
  );
}

function listens(port: number): Promise<true | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: '127.0.0.1' });
    socket.on('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', () => resolve(undefined)); // The caller retries until its timeout.
  });
}

import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { images } from '../../../lab/settings.ts';
import { normalizeHaproxyText } from '../../../src/render/haproxy/allowlist.ts';
import { forbiddenLines } from '../../unit/render/haproxy/forbidden-lines.ts';
import { backendLines, checkLines, frontendLines } from '../../unit/render/haproxy/ordinary.ts';

let dir: string;
beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-lines-'));
  await mkdir(join(dir, 'errors'));
  await writeFile(join(dir, 'errors/503.http'), 'HTTP/1.0 503 Away\r\n\r\n');
});
afterAll(() => rm(dir, { recursive: true }));

const configuration = (frontend: readonly string[], backend: readonly string[], checked: readonly string[]) =>
  `global
    log stdout format raw local0
resolvers dns
    nameserver covey 127.0.0.1:7753
defaults
    mode http
    log global
    timeout connect 5s
    timeout client 5s
    timeout server 5s
    default-server resolvers dns resolve-prefer ipv4 init-addr last,none
frontend front-shop
    bind *:2222
${frontend.map((line) => `    ${line}\n`).join('')}
backend backend-shop
${backend.map((line) => `    ${line}\n`).join('')}
    server n1 shop-web-1:80 check
backend backend-redis
    mode tcp
${checked.map((line) => `    ${line}\n`).join('')}
    server n1 shop-redis-1:6379 check
backend backend-other
    stick-table type ip size 1k store gpc0
    server n1 other-web-1:80 check
`;

/**
 * Runs a script in an HAProxy container that has no network and mounts the directory at /c. Returns
 * its stdout.
 */
async function inHaproxy(script: string): Promise<string> {
  const mounts = ['-v', `${dir}:/c:ro`, '-v', `${dir}/errors:/usr/local/etc/haproxy/errors:ro`];
  const argv = [
    'run',
    '--rm',
    '--network',
    'none',
    ...mounts,
    '--entrypoint',
    'sh',
    images.haproxy,
    '-c',
    script,
  ];
  return (await execa('docker', argv)).stdout;
}

it("HAProxy accepts ordinary lines, and parses covey's regenerated form of them identically", async () => {
  const options = { owner: 'app', refer: () => undefined } as const;
  const regenerate = (lines: readonly string[]) =>
    lines.map((line) => normalizeHaproxyText('line', line, options));
  const original = [frontendLines, backendLines, checkLines] as const;
  await writeFile(join(dir, 'given.cfg'), configuration(...original));
  const [frontend, backend, checked] = original;
  const regenerated = configuration(regenerate(frontend), regenerate(backend), regenerate(checked));
  await writeFile(join(dir, 'written.cfg'), regenerated);
  const dump = (name: string) =>
    inHaproxy(`haproxy -c -q -f /c/${name}.cfg && { haproxy -dC -c -f /c/${name}.cfg || true; }`);
  const read = await dump('given');
  expect(read).toContain('use_backend backend-shop if { hdr(host) -i shop.example.com }');
  expect(await dump('written')).toBe(read);
});

/** The most dangerous of the lines that apps may not use. */
const dangerous = [
  'server x 127.0.0.1:8500',
  'server x [::ffff:7f00:1]:8500',
  'server x unix@/run//covey/haproxy.sock',
  'server x unix@/run/co\\x76ey/haproxy.sock',
  'option transparent',
  'http-request return status 200 content-type text/plain file /etc/passwd',
  'http-request set-var(txn.x) src map(/etc/passwd)',
  'http-request set-header X %(a:str)%%[path,map_beg(/etc/passwd)]',
  'http-request track-sc0 src table backend-other',
];

it('HAProxy itself would accept the lines that covey rejects', async () => {
  expect(forbiddenLines.map(([line]) => line)).toEqual(expect.arrayContaining(dangerous));
  for (const [index, line] of dangerous.entries())
    await writeFile(join(dir, `${index}.try`), configuration([], [line], []));
  const script = 'for each in /c/*.try; do haproxy -c -q -f $each 2>&1 || echo $each; done';
  expect(await inHaproxy(script)).not.toMatch(/ALERT|\.try$/m);
});

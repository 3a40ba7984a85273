import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import type { ProtectRequest__Output as ProtectRequest } from '../../../src/generated/covey/v1/ProtectRequest.ts';
import type { UpRequest__Output as UpRequest } from '../../../src/generated/covey/v1/UpRequest.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { covey, coveyOnTerminal, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const SITE = { url: 'https://album.lab', service: 'web', port: 80 };

/**
 * Installs a template, and returns the changes that the peer has received.
 * @param answers the lines to type at the questions. Without them, the CLI has no terminal.
 */
async function install(
  answers: string[] | undefined,
  {
    flags = [],
    sites = [SITE],
    ports = [],
    fails,
  }: { flags?: string[]; ports?: object[]; sites?: (typeof SITE)[]; fails?: 'Up' | 'Protect' } = {},
) {
  const deploys: UpRequest[] = [];
  const protects: ProtectRequest[] = [];
  const peer = await startFakePeer({
    Apps: async () => ({
      apps: deploys.map(({ app, protect }) => ({
        name: app,
        protections: protect.map((site) => ({ site })),
      })),
    }),
    Nodes: async () => ({ checksAddresses: true }),
    Settings: async () => ({ urls: sites.map(({ url }) => url) }),
    Template: async () => ({
      entry: { catalog: 'lab', name: 'album' },
      source: { commit: 'a'.repeat(40) },
      files: [{ path: 'compose.yaml', content: Buffer.from('services: { web: { image: album } }') }],
    }),
    async *Push(inputs) {
      for await (const input of inputs) if (input.start) yield { there: {} };
      yield { end: { app: 'album' } };
    },
    async *Up(request) {
      yield { plan: { app: 'album', operation: 'deploy', summary: { master: 'node1', sites, ports } } };
      if (request.planOnly) return;
      deploys.push(request);
      yield { step: { id: 'start@node1', state: 'RUNNING' } };
      if (fails === 'Up') throw new CoveyError('failed', 'web has exited.');
      yield { outcome: { app: 'album', deployId: 'id-1' } };
    },
    async *Protect(request) {
      protects.push(request);
      if (fails === 'Protect') throw new CoveyError('unavailable', 'Consul does not respond.');
      yield { outcome: { app: 'album' } };
    },
  });
  const args = ['up', 'catalog:album', '--domain', 'album.lab', ...flags, ...peerArgs(peer)];
  const input = new PassThrough();
  const running = answers ? coveyOnTerminal(args, { input }) : covey(args);
  const remaining = [...(answers ?? [])];
  running.stdout.on('data', (chunk: Buffer) => {
    if (chunk.includes('[Y/n]')) input.write(`${remaining.shift()}\n`);
  });
  const { stdout, exitCode } = await running;
  expect(remaining).toEqual([]);
  return { stdout, output: stdout.replace(/\s+/g, ' ').trim(), exitCode, deploys, protects };
}

test('on a terminal, all sites are private from the first deploy, with a printed password', async () => {
  const { output, exitCode, deploys, protects } = await install(['', '']);
  expect(deploys).toMatchObject([{ protect: ['*'] }]);
  expect(protects).toMatchObject([
    { app: 'album', site: '', access: 'password', password: expect.stringMatching(/^\w{24}$/) },
  ]);
  expect(output).toContain(`User name: covey-login Password: ${protects[0]?.password}`);
  expect(output).not.toMatch(/token|CORS/);
  expect(output).toMatch(/covey (--peer \S+ )?domain unprotect album$/);
  expect(exitCode).toBe(0);
});

test.each([
  ['https://api.album.lab', true],
  ['https://*.album.lab', true],
  ['http://album.lab:8080/api', false],
])('with the second site %s, the note about CORS is printed: %s', async (url, isPrinted) => {
  const { output } = await install(['', ''], { sites: [SITE, { ...SITE, url }] });
  expect(output.includes('CORS')).toBe(isPrinted);
});

test('the command that opens the app retains a protection that the user has requested', async () => {
  const { output } = await install(['', ''], { flags: ['--protect', 'album.lab/admin'] });
  expect(output).toMatch(/domain unprotect album '\*'$/);
});

const ONLY_PORT = {
  sites: [],
  ports: [{ service: 'web', published: '1883', target: '1883', reach: 'closed' }],
};

test.each<[string, ...Parameters<typeof install>]>([
  ['the user declines the password', ['n', ''], {}],
  ['the user declines to close the ports of an app without a site', ['n', ''], ONLY_PORT],
  ['a script asks for that', undefined, { flags: ['--yes', '--open', '*'] }],
])('an installation is public if %s', async (_, answers, options) => {
  const { output, deploys, protects } = await install(answers, options);
  expect([deploys, protects]).toMatchObject([[{ protect: [], open: ['*'] }], []]);
  expect(output).not.toContain('unprotect');
});

test('a script opens no port of an app without a site, which gets no password', async () => {
  const { deploys, protects } = await install(undefined, { flags: ['--yes'], ...ONLY_PORT });
  expect([deploys, protects]).toMatchObject([[{ open: [] }], []]);
});

test('a script installs a private app, and gets its password and the command that opens it', async () => {
  const { output, deploys, protects } = await install(undefined, { flags: ['--yes'] });
  expect([deploys, protects]).toMatchObject([[{ protect: ['*'], open: [] }], [{ access: 'password' }]]);
  expect(output).toContain(`Password: ${protects[0]?.password}`);
  expect(output).toMatch(/domain unprotect album$/);
});

test('with `--json`, the last object has the login', async () => {
  const { stdout, protects } = await install(undefined, { flags: ['--yes', '--json'] });
  const objects = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(objects.at(-1)).toEqual({
    login: { method: 'password', user: 'covey-login', password: protects[0]?.password },
  });
});

test('a declined deploy sets no password', async () => {
  expect(await install(['', 'n'])).toMatchObject({ deploys: [], protects: [], exitCode: 0 });
});

test.each([
  ['Up', /web has exited.*calls its own domain.*--open '\*'/],
  ['Protect', /installed and private, but has no password.*Consul does not respond.*domain protect album/],
] as const)('a failure of %s names the next step, and prints no password', async (fails, expected) => {
  const { output, exitCode } = await install(['', ''], { fails });
  expect(output).toMatch(expected);
  expect(output).not.toContain('Password:');
  expect(exitCode).not.toBe(0);
});

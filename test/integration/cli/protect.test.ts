import { expect, test } from 'vitest';
import type { ProtectRequest__Output as ProtectRequest } from '../../../src/generated/covey/v1/ProtectRequest.ts';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const PROTECTIONS = [
  { site: '*', method: 'password', from: ['office'], requiresBoth: true },
  { site: '*/hook', method: 'public', exception: true },
];

/** Runs `covey domain protect shop`, and returns the changes that the peer has received. */
async function protect(args: string[], { command = 'protect', combinesRules = true } = {}) {
  const changes: ProtectRequest[] = [];
  const peer = await startFakePeer({
    Apps: async () => ({ apps: [{ name: 'shop', protections: PROTECTIONS }] }),
    Nodes: async () => ({ combinesRules }),
    async *Protect(request) {
      if (!request.planOnly) changes.push(request);
      yield { outcome: { app: 'shop' } };
    },
  });
  const { stdout, stderr, exitCode } = await covey(['domain', command, 'shop', ...args, ...peerArgs(peer)]);
  return { output: `${stdout}\n${stderr}`, exitCode, changes };
}

test('`--from` alone admits only the addresses, and generates no password', async () => {
  const { output, changes } = await protect(['5432', '--from', 'office,10.0.0.0/8', '--from', '::1']);
  expect(changes).toMatchObject([
    { site: '5432', access: 'addresses', password: '', from: ['office', '10.0.0.0/8', '::1'] },
  ]);
  expect(output).toContain('Only these clients are admitted: office, 10.0.0.0/8, ::1');
});

test('`--from` with `--password` prints the password for the other clients', async () => {
  const { output, changes } = await protect(['--from', 'office', '--password']);
  expect(changes).toMatchObject([{ site: '', access: 'password', from: ['office'] }]);
  expect(output).toContain(`Password:  ${changes[0]?.password}`);
});

test.each([
  [['--from', 'office', '--sign-in', '--both'], { access: 'sign-in', requiresBoth: true }],
  [['--either'], { access: 'unchanged', requiresBoth: false }],
  [['/admin', '--no-exception'], { access: 'unchanged', exception: false }],
  [['--keep-login', '--replace'], { access: 'unchanged', replace: true }],
  [['/hook', '--inherit'], { access: 'inherit' }],
])('the arguments %j send %j, and print the resulting rules', async (args, fields) => {
  const { output, changes } = await protect(args);
  expect(changes).toMatchObject([fields]);
  expect(output).toContain('Protected: all sites (office and password), */hook (public)');
});

test('`unprotect --public` requests an exception', async () => {
  const { changes } = await protect(['/hook', '--public'], { command: 'unprotect' });
  expect(changes).toMatchObject([{ site: '/hook', access: 'public', exception: true }]);
});

test('a further rule is not sent to a peer that would let it replace the others', async () => {
  const { output, changes } = await protect(['/admin', '--from', 'office'], { combinesRules: false });
  expect([changes, output]).toEqual([[], expect.stringContaining('needs a newer version')]);
});

test.each([
  [['--inherit'], 'needs a host or a path'],
  [['5432'], 'a port needs `--from`'],
  [['--from', ''], 'is not an IP address'],
])('the arguments %j fail with "%s", and change nothing', async (args, message) => {
  const { output, exitCode, changes } = await protect(args);
  expect([exitCode === 0, changes]).toEqual([false, []]);
  expect(output).toContain(message);
});

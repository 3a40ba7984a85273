import { expect, test } from 'vitest';
import type { ProtectRequest__Output as ProtectRequest } from '../../../src/generated/covey/v1/ProtectRequest.ts';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

/** Runs `covey domain protect shop`, and returns the changes that the peer has received. */
async function protect(args: string[]) {
  const changes: ProtectRequest[] = [];
  const peer = await startFakePeer({
    Apps: async () => ({ apps: [{ name: 'shop' }] }),
    async *Protect(request) {
      if (!request.planOnly) changes.push(request);
      yield { outcome: { app: 'shop' } };
    },
  });
  const { stdout, stderr, exitCode } = await covey(['domain', 'protect', 'shop', ...args, ...peerArgs(peer)]);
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
  [['5432'], 'a port needs `--from`'],
  [['--from', ''], 'is not an IP address'],
])('the arguments %j fail with "%s", and change nothing', async (args, message) => {
  const { output, exitCode, changes } = await protect(args);
  expect([exitCode === 0, changes]).toEqual([false, []]);
  expect(output).toContain(message);
});

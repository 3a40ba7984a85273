import { execa } from 'execa';
import { expect, it } from 'vitest';
import type { SetSecretRequest__Output as SetSecretRequest } from '../../../src/generated/covey/v1/SetSecretRequest.ts';
import { cliPath } from '../../support/built-package.ts';
import { certificates, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const app = 'shop_master.ddb14';
const VALUE = 'correct horse\n';

/** Starts a peer that records the SetSecret requests. */
async function startSecretPeer() {
  const requests: SetSecretRequest[] = [];
  const served = await startFakePeer({
    SetSecret: async (request) => {
      requests.push(request);
      return { app, services: ['web', 'db'], repo: 'https://git.example.com/shop', branch: 'master' };
    },
  });
  const settings = (input: string | Uint8Array) => ({
    input,
    reject: false,
    extendEnv: false,
    timeout: 20_000,
    env: { PATH: '/usr/bin:/bin', COVEY_TLS_DIR: certificates.dir('alice') },
  });
  const set = (input: string | Uint8Array, ...args: string[]) =>
    execa(process.execPath, [cliPath, 'secret', 'set', ...args, ...peerArgs(served)], settings(input));
  return { requests, served, settings, set };
}

it('sends a piped value unchanged unless --trim is set, and prints how to deploy it', async () => {
  const { requests, served, set } = await startSecretPeer();
  const bytes = Buffer.from([0, 255, 13, 10]);
  for (const [input, ...args] of [[VALUE], [VALUE, '--trim'], [bytes], [bytes, '--trim']] as const)
    expect((await set(input, app, 'db-password', ...args)).exitCode).toBe(0);
  expect(requests.map(({ value }) => value)).toEqual([
    Buffer.from(VALUE),
    Buffer.from(VALUE.trim()),
    bytes,
    bytes.subarray(0, 2),
  ]);
  expect(requests[0]).toMatchObject({ app, repo: '', branch: '', name: 'db-password' });
  const { stdout, stderr } = await set(VALUE, 'https://git.example.com/shop', 'key', '--branch', 'master');
  expect(requests.at(-1)).toMatchObject({ app: '', repo: 'https://git.example.com/shop', branch: 'master' });
  expect([stdout, stderr]).toEqual([
    `Saved secret key for ${app}. The next deploy passes it to web, db. To deploy now:\n` +
      `  covey ${peerArgs(served).join(' ')} app deploy https://git.example.com/shop master --same-commit`,
    '',
  ]);
});

it.each([
  ['an empty value', '', [app, 'key'], 'No value was provided on standard input.'],
  [
    'a value over the size limit',
    'x'.repeat(500 * 1024 + 1),
    [app, 'key'],
    'The value is larger than 500 KiB.',
  ],
  [
    '--branch without a repository URL',
    VALUE,
    [app, 'key', '--branch', 'b'],
    'A repository URL and `--branch` must be used together.',
  ],
])('rejects %s without calling a peer', async (_, input, args, message) => {
  const { requests, set } = await startSecretPeer();
  const { stderr, exitCode } = await set(input, ...args);
  expect([exitCode, stderr.split('\n')[0], requests]).toEqual([65, `covey: ${message}`, []]);
});

it('prompts for the value on a terminal, and reads one line', async () => {
  const { requests, served, settings } = await startSecretPeer();
  const command = [process.execPath, cliPath, 'secret', 'set', app, 'key', ...peerArgs(served)].join(' ');
  const { stdout, exitCode } = await execa(
    'script',
    ['-qec', command, '/dev/null'],
    settings('hunter two\n'),
  );
  expect([exitCode, requests.map(({ value }) => value.toString())]).toEqual([0, ['hunter two']]);
  expect(stdout).toContain('Value of secret key: ');
  expect(stdout).toContain(`Saved secret key for ${app}.`);
});

import { execa } from 'execa';
import { expect, it } from 'vitest';
import type { SetSecretRequest__Output as SetSecretRequest } from '../../../src/generated/covey/v1/SetSecretRequest.ts';
import { at, certificates, main, start, useCertificates } from './runs.ts';

useCertificates();

const app = 'shop_master.ddb14';
const VALUE = 'correct horse\n';

/** A peer that keeps what it is asked to. */
async function peer() {
  const asked: SetSecretRequest[] = [];
  const served = await start({
    SetSecret: async (request) => {
      asked.push(request);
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
    execa(process.execPath, [main, 'secret', 'set', ...args, ...at(served)], settings(input));
  return { asked, served, settings, set };
}

it('takes a piped value as it is, and says how the app has it now', async () => {
  const { asked, set } = await peer();
  const bytes = Buffer.from([0, 255, 13, 10]);
  for (const [input, ...args] of [[VALUE], [VALUE, '--trim'], [bytes], [bytes, '--trim']] as const)
    expect((await set(input, app, 'db-password', ...args)).exitCode).toBe(0);
  expect(asked.map(({ value }) => value)).toEqual([
    Buffer.from(VALUE),
    Buffer.from(VALUE.trim()),
    bytes,
    bytes.subarray(0, 2),
  ]);
  expect(asked[0]).toMatchObject({ app, repo: '', branch: '', name: 'db-password' });
  const { stdout, stderr } = await set(VALUE, 'https://git.example.com/shop', 'key', '--branch', 'master');
  expect(asked.at(-1)).toMatchObject({ app: '', repo: 'https://git.example.com/shop', branch: 'master' });
  expect([stdout, stderr]).toEqual([
    `Saved secret key for ${app}. The next deploy passes it to web, db. To deploy now:\n` +
      '  covey deploy https://git.example.com/shop master --same-commit',
    '',
  ]);
});

it.each([
  ['an empty value', '', [app, 'key'], 'No value was provided on standard input.'],
  ['more than it takes', 'x'.repeat(500 * 1024 + 1), [app, 'key'], 'The value is larger than 500 KB.'],
  [
    'a branch alone',
    VALUE,
    [app, 'key', '--branch', 'b'],
    'A repository URL and `--branch` must be used together.',
  ],
])('refuses %s before it asks a peer', async (_, input, args, message) => {
  const { asked, set } = await peer();
  const { stderr, exitCode } = await set(input, ...args);
  expect([exitCode, stderr.split('\n')[0], asked]).toEqual([65, `covey: ${message}`, []]);
});

it('a typed value is not shown, and ends with its line', async () => {
  const { asked, served, settings } = await peer();
  const command = [process.execPath, main, 'secret', 'set', app, 'key', ...at(served)].join(' ');
  const { stdout, exitCode } = await execa(
    'script',
    ['-qec', command, '/dev/null'],
    settings('hunter two\n'),
  );
  expect([exitCode, asked.map(({ value }) => value.toString())]).toEqual([0, ['hunter two']]);
  expect(stdout).toContain('Value of secret key: ');
  expect(stdout).toContain(`Saved secret key for ${app}.`);
});

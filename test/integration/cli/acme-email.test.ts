import { execa } from 'execa';
import { expect, it } from 'vitest';
import { shellQuote } from '../../../src/lib/shell-quote.ts';

const PROGRAM = `
import { promptForAcmeEmail } from './src/cli/cluster/acme-email.ts';
import { asCoveyError } from './src/lib/errors.ts';
const result = await promptForAcmeEmail(new AbortController().signal).catch((error) => asCoveyError(error).code);
console.log('result: [' + result + ']');`;
const ARGV = ['--input-type=module', '--eval', PROGRAM];

it.each([
  ['is repeated after an invalid address', ['ops\r', ' ops@example.com\r'], 'ops@example.com'],
  ['accepts an empty line', ['\r'], ''],
  ['is cancelled by Ctrl-C', ['\x03'], 'cancelled'],
])('the prompt for the ACME email %s', async (_, answers, result) => {
  const terminal = execa('script', [
    '-qec',
    [process.execPath, ...ARGV].map(shellQuote).join(' '),
    '/dev/null',
  ]);
  terminal.stdout.on('data', (text) => {
    if (String(text).includes('(optional)')) terminal.stdin.write(answers.shift() ?? '');
  });
  expect((await terminal).stdout).toContain(`result: [${result}]`);
});

it('there is no prompt for the ACME email without a terminal', async () => {
  expect(await execa(process.execPath, ARGV)).toMatchObject({ stdout: 'result: []', stderr: '' });
});

import { CoveyError } from '../../lib/errors.ts';
import { readHiddenInput } from '../hidden-input.ts';
import { readPiped } from './value.ts';

/**
 * Parses NAME=VALUE lines in env file syntax.
 * @param example a name for the error's hint
 * @throws CoveyError `invalid`, with a message that does not quote the input
 */
export function parseCredentialLines(text: string, example: string): Record<string, string> {
  const lines = text.split(/\r?\n/).filter((line) => line !== '' && !line.startsWith('#'));
  const pairs = lines.map((line): [string, string] => {
    const [, name, value] = /^(?:export )?([A-Z_][A-Z\d_]*)=(.*)$/.exec(line) ?? [];
    if (name !== undefined && value !== undefined) return [name, value.replace(/^(['"])(.*)\1$/, '$2')];
    throw new CoveyError('invalid', 'Standard input has a line that is not NAME=VALUE.', {
      hint: `Write one setting per line, such as \`${example}=…\`.`,
    });
  });
  return Object.fromEntries(pairs);
}

/** Reads any number of NAME=VALUE lines from standard input, without echo on a terminal. */
export async function readCredentials(example: string, signal: AbortSignal): Promise<Record<string, string>> {
  if (!process.stdin.isTTY) return parseCredentialLines(`${await readPiped(signal)}`, example);
  const credentials: Record<string, string> = {};
  for (;;) {
    const line = await readHiddenInput(`Credential, such as ${example}=… (empty to finish): `, signal);
    if (line === '') return credentials;
    Object.assign(credentials, parseCredentialLines(line, example));
  }
}

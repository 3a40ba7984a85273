import { createReadStream } from 'node:fs';
import { text } from 'node:stream/consumers';
import { isSecretSetting, parseSettingKey, splitSettingKey } from '../../config/cluster-keys.ts';
import { CoveyError } from '../../lib/errors.ts';
import { assertSeesLocalFiles } from '../local-files.ts';
import { readSecretValue } from '../secrets/value.ts';

/** Far above the peer's limit for a value, so that the peer rejects a truncated file. */
const MAX_FILE_BYTES = 500 * 1024;

/** A prompt reads one line, and the shell would run the rest of a pasted value. */
const MULTILINE_KEYS = ['git.key', 'git.knownHosts', 'acme.caRoot', 'login.ca'];

export interface SettingInputOptions {
  file?: string;
  user?: string;
}

const usageError = (message: string): CoveyError =>
  new CoveyError('invalid', message, { hint: 'Run `covey cluster config set --help` for examples.' });

/**
 * Parses `KEY VALUE`, or any number of `KEY=VALUE` followed by at most one `KEY`, whose value comes
 * from a file or from standard input. No error quotes a value.
 */
export function parseSettingArguments(
  words: readonly string[],
  { file, user }: SettingInputOptions,
): { values: Record<string, string>; inputKey: string | undefined } {
  const pairs = words.length === 2 && !words[0]?.includes('=') ? [words.join('=')] : words;
  const values: Record<string, string> = {};
  let inputKey: string | undefined;
  for (const pair of pairs) {
    if (inputKey !== undefined)
      throw usageError('Write several settings as KEY=VALUE. Only the last may be a KEY alone.');
    const [name = '', ...value] = pair.split('=');
    const key = parseSettingKey(name);
    if (key in values) throw usageError(`The setting \`${key}\` is specified twice.`);
    if (value.length === 0) inputKey = key;
    else if (!isSecretSetting(key)) values[key] = value.join('=');
    else
      throw new CoveyError('invalid', `The value of \`${key}\` is a secret, so it cannot be an argument.`, {
        hint: `Run \`covey cluster config set ${key}\` with the value on standard input, or with \`--file\`.`,
      });
  }
  if (file !== undefined && inputKey === undefined)
    throw usageError('`--file` requires a key without a value.');
  if (user !== undefined && (splitSettingKey(inputKey ?? '').group !== 'registry' || !/^[^\s:]+$/.test(user)))
    throw usageError('`--user` requires the key registry.HOST, and a name without spaces or colons.');
  return { values, inputKey };
}

/** Reads a setting's value from the file, from a pipe or from a hidden prompt. */
export async function readSettingInput(
  key: string,
  { file, user }: SettingInputOptions,
  signal: AbortSignal,
): Promise<string> {
  const prefix = user === undefined ? '' : `${user}:`;
  if (file !== undefined) return `${prefix}${await readValueFile(file, signal)}`;
  const hint = `Run \`covey cluster config set ${key} < FILE\`.`;
  if (process.stdin.isTTY && MULTILINE_KEYS.includes(key))
    throw new CoveyError('invalid', `The value of \`${key}\` must come from a file or a pipe.`, { hint });
  const prompt = `${user === undefined ? 'Value of' : 'Password for'} ${key}: `;
  return `${prefix}${await readSecretValue(prompt, { trim: true, hint }, signal)}`;
}

async function readValueFile(file: string, signal: AbortSignal): Promise<string> {
  assertSeesLocalFiles('cluster config set --file');
  try {
    return await text(createReadStream(file, { end: MAX_FILE_BYTES, signal }));
  } catch (cause) {
    signal.throwIfAborted();
    throw new CoveyError('invalid', `Cannot read ${file}: ${(cause as NodeJS.ErrnoException).code}.`, {
      cause,
      hint: 'Check the path of `--file`.',
    });
  }
}

import { stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CoveyError } from '../../../lib/errors.ts';
import { ignoreMissing } from '../../../lib/files.ts';
import { MAX_ENV_FILE_BYTES } from '../../../lib/input-rules.ts';
import { escapesDirectory } from '../checkout.ts';
import { explainMissingPlugin } from '../load-model.ts';
import { parseModel, serializeModel, unescapeDollars } from '../model.ts';
import { ENV_FILE, readReleaseFile, withoutCoveyLines } from '../release-files.ts';
import { type DockerCall, formatInterpolationFile, runComposeConfig } from './config-command.ts';
import { withScratchDirectory } from './scratch.ts';

export interface EnvFileText {
  /** The name of the file in errors. */
  file: string;
  text: string;
  /** `format: raw`: quotes and `$` have no special meaning. */
  isRaw?: boolean | undefined;
}

/**
 * Returns the text of an env file in a source, or undefined if it does not exist or is a directory,
 * as the `.env` of a Python environment is.
 * Errors: `invalid` if it is too large, or links out of the source.
 */
export async function readEnvText(root: string, file: string): Promise<string | undefined> {
  if (await escapesDirectory(root, file))
    throw new CoveyError('invalid', `The env file ${file} links to a path outside the app's source.`, {
      hint: 'Replace the link with the file itself.',
    });
  const stats = await stat(join(root, file)).catch(ignoreMissing);
  const text = stats?.isFile() ? await readReleaseFile(root, file, MAX_ENV_FILE_BYTES) : undefined;
  // Pinning adds lines that are not part of the source.
  return text && file === ENV_FILE ? withoutCoveyLines(text) : text;
}

/**
 * Lets compose parse an env file. References to `${PWD}` and `${HOME}` become `.` and `~`, which
 * mean the same on every machine. Errors: `invalid`, which does not quote the file.
 * @param known the variables that the file may refer to
 */
export async function parseEnvText(
  { file, text, isRaw }: EnvFileText,
  known: ReadonlyMap<string, string>,
  call: DockerCall,
): Promise<Map<string, string>> {
  if (/^\uFFFD\uFFFD.?\0/s.test(text))
    throw new CoveyError('invalid', `The env file ${file} is in UTF-16, which Compose cannot read.`, {
      hint: 'Save it as UTF-8.',
    });
  if (!/^\s*[^#\s]/m.test(text)) return new Map();
  const { stdout } = await withScratchDirectory(async (scratch) => {
    await writeFile(join(scratch, 'input'), text);
    await writeFile(join(scratch, 'known'), formatInterpolationFile(known));
    const envFile = isRaw ? { path: 'input', format: 'raw' } : 'input';
    const input = serializeModel({ services: { env: { image: 'none', env_file: [envFile] } } });
    const project = ['--project-name', 'env', '--project-directory', scratch, '--file', '-'];
    const flags = [...project, '--env-file', join(scratch, 'known')];
    return runComposeConfig(call, { flags, home: '~', pwd: '.' }, { input });
  }).catch((thrown) => Promise.reject(syntaxError(file, thrown)));
  const { environment } = unescapeDollars(parseModel(stdout)).services.env ?? {};
  const entries = Object.entries(environment ?? {});
  return new Map(entries.flatMap(([name, value]) => (value === null ? [] : [[name, value] as const])));
}

const SYNTAX_FAULTS =
  /unexpected character|unterminated quoted value|key cannot contain a space|invalid template|required variable \w+ is missing a value/i;

/** Compose's own message quotes the line, which may contain a password. */
function syntaxError(file: string, thrown: unknown): CoveyError {
  const error = explainMissingPlugin(thrown);
  if (error.code !== 'failed') return error;
  const [, line] = /\bline (\d+):/.exec(error.message) ?? [];
  const [fault] = SYNTAX_FAULTS.exec(error.message) ?? [];
  const details = [...(line ? [`line ${line}`] : []), ...(fault ? [fault.toLowerCase()] : [])];
  return new CoveyError(
    'invalid',
    `${[`Compose cannot parse the env file ${file}`, ...details].join(': ')}.`,
    {
      hint: 'Write one NAME=VALUE on each line, and close all quotes. `docker compose config` shows the details.',
    },
  );
}

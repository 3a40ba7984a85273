import { rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { asCoveyError, type CoveyError } from '../lib/errors.ts';
import { ifExists, writeNewFile } from '../lib/files.ts';
import { redactText } from '../lib/redact.ts';

/** `covey node doctor` reads this file when the peer on its node is unreachable. */
const fileIn = (stateDir: string) => join(stateDir, 'start-failure.json');

/** Stores why the peer could not start. Never throws, so that the original error is reported. */
export async function recordStartFailure(stateDir: string, error: CoveyError): Promise<void> {
  const failure = {
    at: new Date().toISOString(),
    message: redactText(error.message),
    hint: redactText(error.hint ?? ''),
  };
  try {
    // Outside a node, as during the image build, the directory does not exist.
    if ((await ifExists(stat(stateDir))) === undefined) return;
    await writeNewFile(fileIn(stateDir), `${JSON.stringify(failure)}\n`, { mode: 0o600, overwrite: true });
  } catch (thrown) {
    process.stderr.write(`${asCoveyError(thrown).message}\n`);
  }
}

/** Removes the record of an earlier failure. Never throws: a stale file must not stop a peer. */
export async function clearStartFailure(stateDir: string): Promise<void> {
  await rm(fileIn(stateDir), { force: true }).catch((thrown) => {
    process.stderr.write(`${asCoveyError(thrown).message}\n`);
  });
}

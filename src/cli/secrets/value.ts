import { CoveyError } from '../../lib/errors.ts';
import { readHiddenInput } from '../hidden-input.ts';

/** The largest value that a peer accepts. */
const MAX_VALUE_BYTES = 500 * 1024;

/**
 * Reads a value from standard input: one line without echo on a terminal, otherwise all piped
 * bytes.
 * @param trim removes one trailing newline from a piped value
 */
export async function readSecretValue(prompt: string, trim: boolean, signal: AbortSignal): Promise<Buffer> {
  const value = process.stdin.isTTY
    ? Buffer.from(await readHiddenInput(prompt, signal))
    : await readPiped(signal);
  const newlineLength = trim ? (/\r?\n$/.exec(value.toString('latin1'))?.[0].length ?? 0) : 0;
  const trimmed = value.subarray(0, value.length - newlineLength);
  if (trimmed.length > 0) return trimmed;
  throw new CoveyError('invalid', 'No value was provided on standard input.', {
    hint: 'Type the value at the prompt or pipe it in, as in `openssl rand -hex 32 | covey secret set shop db-password --trim`.',
  });
}

async function readPiped(signal: AbortSignal): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of process.stdin.iterator({ destroyOnReturn: true })) {
    signal.throwIfAborted();
    chunks.push(Buffer.from(chunk));
    length += chunk.length;
    if (length > MAX_VALUE_BYTES)
      throw new CoveyError('invalid', `The value is larger than ${MAX_VALUE_BYTES / 1024} KB.`, {
        hint: 'Store larger data in a volume.',
      });
  }
  return Buffer.concat(chunks);
}

import { formatSize } from '../../lib/bytes.ts';
import { CoveyError } from '../../lib/errors.ts';
import { MAX_SECRET_BYTES } from '../../lib/input-rules.ts';
import { readHiddenInput } from '../hidden-input.ts';

/**
 * Reads a value from standard input: one line without echo on a terminal, otherwise all piped
 * bytes.
 * @param options.trim removes one trailing newline from a piped value
 * @param options.hint the hint of the error for an empty value
 */
export async function readSecretValue(
  prompt: string,
  { trim, hint }: { trim: boolean; hint: string },
  signal: AbortSignal,
): Promise<Buffer> {
  const value = process.stdin.isTTY
    ? Buffer.from(await readHiddenInput(prompt, signal))
    : await readPiped(signal);
  const newlineLength = trim ? (/\r?\n$/.exec(value.toString('latin1'))?.[0].length ?? 0) : 0;
  const trimmed = value.subarray(0, value.length - newlineLength);
  if (trimmed.length > 0) return trimmed;
  throw new CoveyError('invalid', 'No value was provided on standard input.', { hint });
}

export async function readPiped(signal: AbortSignal): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of process.stdin.iterator({ destroyOnReturn: true })) {
    signal.throwIfAborted();
    chunks.push(Buffer.from(chunk));
    length += chunk.length;
    if (length > MAX_SECRET_BYTES)
      throw new CoveyError('invalid', `The value is larger than ${formatSize(MAX_SECRET_BYTES)}.`, {
        hint: 'Store larger data in a volume.',
      });
  }
  return Buffer.concat(chunks);
}

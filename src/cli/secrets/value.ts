import { CoveyError } from '../../lib/errors.ts';
import { readUnseen } from '../unseen.ts';

/** Bytes that a peer takes. */
const MOST = 500 * 1024;

/**
 * The value on standard input: typed unseen, up to the line break, or piped as it is.
 * @param trim one line break at the end of what is piped goes
 */
export async function readValue(question: string, trim: boolean, signal: AbortSignal): Promise<Buffer> {
  const value = process.stdin.isTTY ? Buffer.from(await readUnseen(question, signal)) : await piped(signal);
  const end = trim ? (/\r?\n$/.exec(value.toString('latin1'))?.[0].length ?? 0) : 0;
  const whole = value.subarray(0, value.length - end);
  if (whole.length > 0) return whole;
  throw new CoveyError('invalid', 'No value was provided on standard input.', {
    hint: 'Type the value at the prompt or pipe it in, as in `openssl rand -hex 32 | covey secret set shop db-password --trim`.',
  });
}

async function piped(signal: AbortSignal): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of process.stdin.iterator({ destroyOnReturn: true })) {
    signal.throwIfAborted();
    chunks.push(Buffer.from(chunk));
    length += chunk.length;
    if (length > MOST)
      throw new CoveyError('invalid', `The value is larger than ${MOST / 1024} KB.`, {
        hint: 'Store larger data in a volume.',
      });
  }
  return Buffer.concat(chunks);
}

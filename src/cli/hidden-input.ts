import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { CoveyError } from '../lib/errors.ts';

/** Prompts for a line without echoing it on the terminal. Errors: `cancelled`. */
export async function readHiddenInput(prompt: string, signal: AbortSignal): Promise<string> {
  const discard = new Writable({ write: (_chunk, _encoding, done) => done() });
  // With `terminal`, readline echoes the input itself, and that echo is discarded.
  const lines = createInterface({ input: process.stdin, output: discard, terminal: true, historySize: 0 });
  // Prompt only now, because until this point the terminal itself echoes the input.
  process.stderr.write(prompt);
  try {
    return await new Promise((resolve, reject) => {
      const cancel = () => reject(new CoveyError('cancelled', 'Interrupted.'));
      lines.once('line', resolve);
      lines.once('SIGINT', cancel).once('close', cancel);
      signal.addEventListener('abort', cancel, { once: true });
    });
  } finally {
    lines.close();
    process.stderr.write('\n');
  }
}

import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { CoveyError } from '../lib/errors.ts';

/** A line that the terminal does not show while it is typed. Errors: `cancelled`. */
export async function readUnseen(question: string, signal: AbortSignal): Promise<string> {
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  // With `terminal` it shows by itself what is typed, and that goes nowhere.
  const lines = createInterface({ input: process.stdin, output: nowhere, terminal: true, historySize: 0 });
  // Only now: until then the terminal itself shows what is typed.
  process.stderr.write(question);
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

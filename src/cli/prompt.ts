import { createInterface } from 'node:readline/promises';
import { CoveyError } from '../lib/errors.ts';
import { sanitizeText } from './output.ts';

/** Prints a prompt and returns the line that the user typed, without surrounding spaces. */
export type Prompt = (text: string) => Promise<string>;

/** Returns a prompt on the terminal, or undefined if there is none. */
export const terminalPrompt = (signal: AbortSignal): Prompt | undefined =>
  process.stdin.isTTY ? (text) => promptOnTerminal(text, signal) : undefined;

/** Errors: `cancelled` after Ctrl-C or at the end of the input. */
export async function promptOnTerminal(text: string, signal: AbortSignal): Promise<string> {
  const lines = sanitizeText(text).split('\n');
  const last = lines.pop() ?? '';
  // Readline redraws its prompt during edits, so it gets only the last line.
  for (const line of lines) process.stderr.write(`${line}\n`);
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    return await new Promise<string>((resolve, reject) => {
      const cancel = () => reject(new CoveyError('cancelled', 'Interrupted.'));
      terminal.once('SIGINT', cancel).once('close', cancel);
      terminal.question(last, { signal }).then((answer) => resolve(answer.trim()), cancel);
    });
  } finally {
    terminal.close();
  }
}

/** Asks until the answer is yes, no or empty. An empty answer means `byDefault`. */
export async function askYesOrNo(prompt: Prompt, question: string, byDefault: boolean): Promise<boolean> {
  const choices = byDefault ? '[Y/n]' : '[y/N]';
  let answer = await prompt(`${question} ${choices} `);
  while (!/^(y|yes|n|no|)$/i.test(answer)) answer = await prompt(`Type y or n. ${choices} `);
  return answer === '' ? byDefault : /^y/i.test(answer);
}

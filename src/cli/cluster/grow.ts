import { readFile } from 'node:fs/promises';
import { Command, InvalidArgumentError } from 'commander';
import { formatSize, parseSize } from '../../lib/bytes.ts';
import { CoveyError } from '../../lib/errors.ts';
import { withOutput } from '../../lib/output-block.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { isJson } from '../options.ts';
import { print, printJson, sanitizeLine } from '../output.ts';
import { interruptible } from '../session.ts';

interface GrowOptions {
  /** The new total size in bytes. */
  size?: number;
  store: string;
}

const growHelp = `
For a store in a file, which is the default, set \`--size\`. For a store on a
device, enlarge the device first and omit \`--size\`. Apps keep running. The store
never shrinks, and it is safe to run the command again after an interruption.

Examples:
  covey cluster grow root@server1 --size 200G
  covey cluster grow root@server2`;

/** `covey cluster grow`. It uses SSH because the peer cannot write to the store's file or device. */
export function growCommand(): Command {
  return new Command('grow')
    .description("enlarge a node's volume store")
    .argument('<machine>', 'SSH destination, such as root@server1 or ssh://root@server1:2222')
    .option('--size <size>', "set the new total size of the store's file, such as 200G", parseTotalSize)
    .option('--store <directory>', "set the store's directory", parseDirectory, '/var/lib/buttervolume')
    .addHelpText('after', growHelp)
    .action(async (target: string, options: GrowOptions, command: Command) => {
      const { before, after, notes } = await interruptible((signal) => growStore(target, options, signal));
      if (isJson(command)) return printJson({ machine: target, before, after, notes });
      const change = after > before ? `grew from ${formatSize(before)} to` : 'already has';
      print(`The volume store on ${target} ${change} ${formatSize(after)}.`);
      for (const note of notes) print(sanitizeLine(note));
    });
}

function parseTotalSize(text: string): number {
  if (/^[1-9](\d{0,5}[MG]|\d{0,2}T)$/.test(text)) return parseSize(text);
  throw new InvalidArgumentError('Expected the total size as a whole number with M, G or T, up to 999T.');
}

function parseDirectory(text: string): string {
  if (/^\/\S*$/.test(text)) return text;
  throw new InvalidArgumentError('Expected an absolute path without spaces.');
}

async function growStore(
  target: string,
  { size, store }: GrowOptions,
  signal: AbortSignal,
): Promise<{ before: number; after: number; notes: string[] }> {
  const { createSshMachine } = await import('./ssh.ts');
  const input = await readFile(new URL('../../../node/grow.sh', import.meta.url));
  const argv = ['sh', '-s', '--', store, ...(size === undefined ? [] : [`${size}`])];
  const output = await createSshMachine(target).run(argv, { label: 'Enlarging the store', input, signal });
  const lines = output.trim().split('\n');
  const sizes = /^sizes (\d+) (\d+)$/.exec(lines.at(-1) ?? '');
  if (sizes) return { before: Number(sizes[1]), after: Number(sizes[2]), notes: lines.slice(0, -1) };
  throw new CoveyError('failed', withOutput(`${target} did not report the size of its store.`, output), {
    hint: `Check that \`ssh ${shellQuote(target)}\` opens a shell, then run the command again.`,
  });
}

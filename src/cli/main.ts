import { CommanderError } from 'commander';
import { asCoveyError } from '../lib/errors.ts';
import { EXIT_USAGE, exitCodes } from './exit.ts';
import { printError, printUsageError } from './output.ts';
import { createProgram, loadProgram, parseGlobalOptions, resolveLine } from './program.ts';
import { suggestForConnection } from './suggestions.ts';

// If the reader closes the pipe (`| head`), exit quietly, as SIGPIPE would.
process.stdout.on('error', () => process.exit(exitCodes.failed));

// Detect `--json` without the parser, so that usage errors are printed as JSON too.
const args = process.argv;
const json = args.slice(0, args.includes('--') ? args.indexOf('--') : undefined).includes('--json');

try {
  const program = createProgram({ json });
  const typed = parseGlobalOptions(program, args.slice(2));
  suggestForConnection(program.opts());
  const line = resolveLine(typed);
  await loadProgram(line, program);
  await program.parseAsync(line, { from: 'user' });
} catch (thrown) {
  if (thrown instanceof CommanderError) {
    // Commander has already printed it, except with `--json`. Its status is 0 for help and version.
    if (json && thrown.exitCode !== 0) printUsageError(thrown.message);
    process.exitCode = thrown.exitCode === 0 ? 0 : EXIT_USAGE;
  } else {
    const error = asCoveyError(thrown);
    printError(error, json);
    process.exitCode = exitCodes[error.code];
  }
}

// grpc-js leaves an unanswered connection attempt to the kernel, which retries for two minutes. So
// flush all output, then exit explicitly.
process.stdout.write('', () => process.stderr.write('', () => process.exit()));

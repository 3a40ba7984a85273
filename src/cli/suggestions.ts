// Adds what only the CLI knows to the commands that messages suggest, so that they can be pasted.
import { resolve } from 'node:path';
import { redactText } from '../lib/redact.ts';
import { shellQuote } from '../lib/shell-quote.ts';

/** Matches a command line in backticks, and the start of each covey command in such a line. */
const QUOTED_COMMAND = /`(?:\(?|[^`\n]* \| )covey [^`\n]+`/g;
const PROGRAM = /(?<=^`\(?| \| )covey (?=\S)/g;

/** These commands choose a cluster themselves, need none, or are run on another machine. */
const WITHOUT_CLUSTER = /^(--|login\b|logout\b|cluster (use|list|init|rejoin)\b)/;

/** The global options that select a cluster and the credentials for it. Secrets are only in files. */
export interface ConnectionOptions {
  cluster?: string;
  peer?: string[];
  tlsDir?: string;
  ca?: string;
  cert?: string;
  key?: string;
  insecure?: boolean;
}

let connectionFlags: readonly string[] = [];

/** Sets the flags that all later output of this process adds to its suggestions. */
export function suggestForConnection(options: ConnectionOptions): void {
  const { cluster, peer = [], tlsDir, ca, cert, key, insecure } = options;
  // A user may have passed a token or a key in place of a name.
  const flag = (
    name: string,
    value: string | undefined,
    placeholder: string,
    format = (text: string) => text,
  ) =>
    value === undefined ? [] : [name, redactText(value) === value ? shellQuote(format(value)) : placeholder];
  // Some suggestions are run in another directory.
  const absolute = (path: string) => resolve(path);
  connectionFlags = [
    ...flag('--cluster', cluster, 'NAME'),
    ...peer.flatMap((each) => flag('--peer', each, 'HOST')),
    ...flag('--tls-dir', tlsDir, 'DIR', absolute),
    ...flag('--ca', ca, 'FILE', absolute),
    ...flag('--cert', cert, 'FILE', absolute),
    ...flag('--key', key, 'FILE', absolute),
    ...(insecure ? ['--insecure'] : []),
  ];
}

/** Adds those flags to each command in a text. Without them, a command would change the default cluster. */
export function withConnectionFlags(text: string): string {
  if (connectionFlags.length === 0) return text;
  return text.replace(QUOTED_COMMAND, (line) =>
    line.replace(PROGRAM, (program, at: number) =>
      WITHOUT_CLUSTER.test(line.slice(at + program.length))
        ? program
        : `${program}${connectionFlags.join(' ')} `,
    ),
  );
}

/** Adds those flags to a command that is printed on its own line, without backticks. */
export const pastableCommand = (command: string): string =>
  withConnectionFlags(`\`${command}\``).slice(1, -1);

/** Replaces the placeholder `APP`, which code below the level of apps has to use, in each command. */
export function withAppName(message: string, app: string): string {
  return message.replace(QUOTED_COMMAND, (command) =>
    command.replace(/(?<= )APP(?=[ :`])/g, () => shellQuote(app)),
  );
}

// Adds what only the CLI knows to the commands that messages suggest, so that they can be pasted.
import { shellQuote } from '../lib/shell-quote.ts';

const QUOTED_COMMAND = /`covey ([^`\n]+)`/g;

/** These commands choose a cluster themselves, or need none. */
const WITHOUT_CLUSTER = /^(--|login\b|logout\b|cluster (use|list|init)\b)/;

let selectedCluster: string | undefined;

/** Sets the value of `--cluster` for all later output of this process. */
export function suggestForCluster(name: string | undefined): void {
  selectedCluster = name;
}

/** Adds `--cluster` to each command in a text. Without it, a command would change the default cluster. */
export function withSelectedCluster(text: string): string {
  const cluster = selectedCluster;
  if (cluster === undefined) return text;
  return text.replace(QUOTED_COMMAND, (command, words: string) =>
    WITHOUT_CLUSTER.test(words) ? command : `\`covey --cluster ${shellQuote(cluster)} ${words}\``,
  );
}

/** Replaces the placeholder `APP`, which code below the level of apps has to use, in each command. */
export function withAppName(message: string, app: string): string {
  return message.replace(QUOTED_COMMAND, (command) =>
    command.replace(/(?<= )APP(?=[ :`])/g, () => shellQuote(app)),
  );
}

import { readFileSync } from 'node:fs';
import { Argument, Command } from 'commander';
import { isJson } from './options.ts';
import { print, printJson } from './output.ts';

const help = `
The script completes commands, options, paths, and the names of apps, services
and nodes. It requests the names from the peer on the command line, or from the
default peer.

Examples:
  covey completion bash > /etc/bash_completion.d/covey
  covey completion zsh > /usr/local/share/zsh/site-functions/_covey
  covey completion fish > ~/.config/fish/completions/covey.fish`;

export function completionCommand(): Command {
  return new Command('completion')
    .description('print a shell completion script')
    .addArgument(new Argument('<shell>', 'shell to print the script for').choices(['bash', 'zsh', 'fish']))
    .addHelpText('after', help)
    .action((shell: string, _: object, command: Command) => {
      const script = readFileSync(new URL(`completion/covey.${shell}`, import.meta.url), 'utf8');
      if (isJson(command)) printJson({ shell, script });
      else print(script.trimEnd());
    });
}

import { Command } from 'commander';
import type { RenderReply__Output as RenderReply } from '../../generated/covey/v1/RenderReply.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { sanitizeLine, sanitizeText } from '../output.ts';

const help = `
Renders the HAProxy and Caddy configuration from the app records.

Example:
  covey debug render --app shop --node node2 --diff`;

export function renderCommand(): Command {
  return new Command('render')
    .description('print the proxy configuration generated for a node')
    .option('--app <app>', 'print only the configuration of this app (full or short name) or of `swarm/KEY`')
    .option(
      '--node <node>',
      "render for this node (default: the app's master, or else the node that the CLI connects to)",
    )
    .option('--diff', 'print only the differences from the active configuration')
    .addHelpText('after', help)
    .action(
      async (
        { app = '', node = '', diff = false }: { app?: string; node?: string; diff?: boolean },
        command: Command,
      ) => {
        await callAndPrint(
          command,
          clusterMethods.Render,
          { app, node, diff },
          (reply) => renderedText(reply, diff),
          {
            hasProblems: ({ differs }) => differs,
            localPeerOnly: node === '' && app === '',
          },
        );
      },
    );
}

/** Returns the rejected parts, then each file under its name. A diff already names its files. */
function renderedText({ node, files, refused }: RenderReply, diff: boolean): string {
  const lines = refused.map(
    ({ app, part, error }) => `rejected on ${node}: ${app} (${part}): ${sanitizeLine(error)}`,
  );
  const texts = files.map(({ name, text }) =>
    diff ? sanitizeText(text.trimEnd()) : `== ${name}\n${sanitizeText(text.trimEnd())}`,
  );
  return [...(lines.length === 0 ? [] : [lines.join('\n')]), ...texts].join('\n\n');
}

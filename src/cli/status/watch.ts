import { Command } from 'commander';
import type { Occurrence__Output as Occurrence } from '../../generated/covey/v1/Occurrence.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { exitCodes } from '../exit.ts';
import { resolveAppName } from '../names/resolve.ts';
import { APP_HELP, collectRepeatedOption } from '../options.ts';
import { print, printJson, sanitizeLine } from '../output.ts';
import { withPeer } from '../session.ts';

interface WatchOptions {
  node?: string;
  kind?: string[];
}

const help = `
Runs until you press Ctrl-C. Each line has the time in UTC, the event's kind and
a description. The first event, \`watch.begun\`, marks the start of the stream.
"Event kinds" in docs/reference/events.md lists the kinds.

Examples:
  covey cluster watch
  covey cluster watch shop --kind container --kind operation.failed
  covey cluster watch --json | jq -r 'select(.kind == "node.lost") | .node'`;

export function watchCommand(): Command {
  return new Command('watch')
    .description('stream cluster events')
    .argument('[app]', `${APP_HELP} (default: all events)`)
    .option('--node <node>', 'show only the events of this node')
    .option(
      '--kind <kind>',
      'show only this kind of event, such as container.died, or this category, such as container (repeatable)',
      collectRepeatedOption,
    )
    .addHelpText('after', help)
    .action(async (typed = '', { node = '', kind: kinds = [] }: WatchOptions, command: Command) => {
      await withPeer(command, async (session) => {
        const { connection, signal, json } = session;
        const app = await resolveAppName(typed, session, { prefix: 'any' });
        const request = { app, node, kinds };
        try {
          for await (const event of connection.stream(clusterMethods.Watch, request, {
            signal,
            idle: 'never',
          }))
            if (json) printJson(event);
            else print(eventLine(event));
        } catch (thrown) {
          if (!signal.aborted) throw thrown;
          // Ctrl-C is the normal way to stop watching, so no error is printed.
          process.exitCode = exitCodes.cancelled;
        }
      });
    });
}

/** The length of the longest event kind. */
const KIND_WIDTH = 'container.restarted'.length;

function eventLine({ at, kind, text }: Occurrence): string {
  return `${new Date(at).toISOString()}  ${kind.padEnd(KIND_WIDTH)}  ${sanitizeLine(text)}`;
}

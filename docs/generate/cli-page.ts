import type { Command } from 'commander';
import { exitStatusesByCommand, exitTable } from '../../src/cli/exit.ts';
import { commandPath, loadProgram, withDescendants } from '../../src/cli/program.ts';
import { cliVariables } from '../../src/config/cli-environment.ts';
import { code, escapeMarkdown, markdownTable } from './markdown.ts';

const intro = `# CLI reference

The \`covey\` CLI sends requests to a peer of the cluster. On a node, it uses the local peer by default. This page has the
same text as \`covey COMMAND --help\`. The [manual](../../README.md#documentation) explains when to use each command.

\`\`\`
covey [options] COMMAND …
\`\`\`

Commands accept [short names](apps.md#short-app-names) for apps and volumes.
`;

const streams = `## Output

Results go to standard output. An error goes to standard error as \`covey: MESSAGE\`, followed by a line with the next step.
[Errors](errors.md) explains the error codes. Ctrl-C cancels the command, and the peer undoes the operation unless it is
already committed.

An operation prints its name, the services and [entrances](entrances.md#the-list) that it changes, its warnings and its
result. It prints the app's URLs as soon as the nodes serve them, even if the images are still being copied to the
replica:

\`\`\`
[  2.0s] node1  pull and build the images  running
Plan: deploy shop
  web  replaced: new image
  Unchanged: db
https://shop.example.com
[  9.4s] shop: done, deploy 4f8d2c1e-6b0a-4c57-9d1e-2a7b3c9e5f10
Requests waited up to 0.9 s. Largest cause (0.5 s): the step "start web" on node1.
\`\`\`

| Output | Steps shown |
| --- | --- |
| A terminal | The running steps are redrawn at the bottom. A step that took at least 2 seconds leaves a line. Set \`NO_COLOR\` to disable colors. |
| A pipe or a file | A step gets a line after 2 seconds, and another one every 30 seconds. |
| A confirmation prompt | None. The changed services and entrances, and the warnings, describe the effects. |
| \`--plan\` | The list of all steps. Nothing runs. |
| \`--verbose\` | The list of all steps, and then each step with its full output. |

If a program such as a build fails, the error includes the end of its output.

### JSON output

With \`--json\`, the result is one JSON document on one line. Its fields are those of the [API](api.md), in camel case.
Apps and volumes always have their full names. Commands that stream print one document per line:

| Command | Each line |
| --- | --- |
| Operations, such as \`up\`, \`app deploy\`, \`move\`, \`snapshot restore\` and \`rollback\` | One field of [Progress](api.md#progress). The last line is \`{"outcome": …}\`, or \`{"plan": …}\` with \`--plan\`. |
| \`cluster watch\` | An [Occurrence](api.md#occurrence) (cluster event) |
| \`logs\` | A [LogsEvent](api.md#logsevent), with the log line as text |
| \`debug event\` | A [FiredEvent](api.md#firedevent). With \`--list\`, the result is a single document. |
| \`exec\`, \`run\` | \`{"stdout": TEXT}\` or \`{"stderr": TEXT}\`. The last line is \`{"exitCode": N}\`. |
| \`port-forward\` | \`{listening}\`, which contains \`{address, localPort, app, service, port, node, container}\`. Then, for each connection, \`{connected}\` with \`{client, node, container}\`, or \`{failed}\` with \`{client, code, message, hint}\`. |

These commands print documents that are not API messages:

- \`app maintenance\`: \`{app, maintenance}\`
- \`app source\`: without a change, \`{app, kind, repo, branch, path}\`. \`kind\` is \`git\` or \`upload\`.
- \`node drain\`: \`{node, moves, replicas, services, moved, failed}\`, as the plan (omitted with \`--yes\`) and as the result
- \`debug drill\`: \`{app, sites, rate, before, phases, all, nodes, failures}\`, as the plan (omitted with \`--yes\`) and as the result.
  Each entry of \`phases\` is \`{phase, master, slave, state, operationMs, sentBytes, requests, failed, retried, p99Ms, longestMs}\`.
  \`before\` and \`all\` have the last five of these fields. \`failures\` lists the first ten failed requests as
  \`{atMs, phase, node, way, problem}\`.
- \`up\`: for a directory, \`{uploaded}\`, which contains \`{app, commit, files, bytes, sentBytes}\`, followed by the output of \`app deploy\`
- \`app import\`: \`{found}\`, \`{plan}\`, the output of \`app deploy\`, a \`{round}\` for each copy round, \`{stopping}\`, the output of \`start\`,
  and \`{imported}\`, which contains \`{app, source, rehearsal, consistent, urls, sentBytes, downtime, killed, restartCommand}\`.
  \`downtime\` is \`{downtimeMs, stopMs, copyMs, startMs}\`, or null if this command did not stop the app.
- \`app push\`: \`{pushed}\`, which contains \`{app, nodes, lacking, bytes}\`, followed by the output of \`app deploy\`
- \`version\`: \`{version, commit, nodes}\`, plus \`problem\` if no peer is reachable
- \`cp\`: any number of \`{progress}\` and \`{warning}\`, \`{snapshot, restore}\` before files are replaced, and \`{result}\`, which contains \`{app, direction, path, files, bytes, replaced, skipped, volume, snapshot}\`
- \`debug report\`: \`{archive, files, missing}\`. \`missing\` is a list of \`{part, node, code, message, hint}\`.
- \`debug health\`: \`{peers}\`, a list of \`{peer, status}\`
- \`ui\`: \`{url}\`, as soon as the web UI is ready
- \`cluster ca\`: \`{cert, key}\`, the paths of the files; \`cluster ca bundle\`: \`{bundle}\`, the path of the file; \`cluster ca root\` prints a \`RootCertificateReply\`
- \`cluster recover\`: a [RecoverClusterReply](api.md#recoverclusterreply) for the plan, and one for the result. With \`--failover\`, the plan also has \`failovers\`, a list of \`{app, from, to, replicaAgeSeconds, obstacle}\`, and the progress of each failover and \`{failedOver, down}\` follow. If the cluster is already recovered, the plan is \`{lost, failovers}\`.
- \`cluster rejoin\`: \`{rejoined}\`
- \`cluster firewall\`: \`{machine, installed, backend, rules, closes, problems}\` for each node; with \`--remove\`, \`{machine, installed}\`
- \`cluster use\`: \`{cluster}\`; \`cluster list\`: \`{clusters}\`, a list of \`{name, peers, current, by}\`
- \`login\`: \`{cluster, current, user, role}\`; \`logout\`: \`{cluster}\`
- \`completion\`: \`{shell, script}\`
- \`check\`: \`{dir, mode, name, project, problems, warnings, warningDetails, release, unprotected, summary, caddyfiles, serviceJson, checks}\`. Fields without a value are omitted.

An error is printed to standard error as \`{"error": {"code", "message", "hint"}}\`. The hint is optional. The code is one
of those in the table below, or \`usage\` if the command line is invalid. \`--json\` does not change the exit status.
`;

/** Returns docs/reference/cli.md: the help of each command, and the tables common to all. */
export async function cliPage(): Promise<string> {
  const program = await loadProgram();
  const topLevel = program.createHelp().visibleCommands(program);
  const leavesOf = (commands: readonly Command[]) =>
    commands.flatMap(withDescendants).filter((command) => command.commands.length === 0);
  const all = leavesOf(topLevel);
  const lineOf = (command: Command) =>
    `- [${commandPath(command)}](#${anchorOf(command)}): ${escapeMarkdown(command.description())}\n`;
  const names = [...Map.groupBy(topLevel, (command) => command.helpGroup())].map(
    ([heading, commands]) => `**${heading.replace(/:$/, '')}**\n\n${leavesOf(commands).map(lineOf).join('')}`,
  );
  return [
    intro,
    `## Commands\n\n${names.join('\n')}`,
    `## Global options\n\nThese options can appear before or after the command name.\n\n${optionsOf(program)}`,
    `## Environment\n\n${environment()}`,
    streams,
    `## Exit status\n\n${exitStatuses()}`,
    ...all.map(sectionOf),
  ].join('\n');
}

function sectionOf(command: Command): string {
  const help = command.createHelp();
  const { text, examples } = helpFooterOf(command);
  const argumentRows = command.registeredArguments.map((argument) => [
    code(argument.name()),
    escapeMarkdown(help.argumentDescription(argument)),
  ]);
  const exits = exitStatusesByCommand[commandPath(command)] ?? [];
  return [
    `## ${commandPath(command)}\n`,
    `${sentence(escapeMarkdown(command.description()))}\n`,
    fenced(help.commandUsage(command)),
    ...(argumentRows.length === 0 ? [] : [markdownTable(['Argument', 'Description'], argumentRows)]),
    ...(command.options.every(({ hidden }) => hidden) ? [] : [optionsOf(command)]),
    ...(text === '' ? [] : [`${text}\n`]),
    fenced(examples),
    ...(exits.length === 0
      ? []
      : [`Exit status, in addition to the [error statuses](#exit-status):\n\n${exitsText(exits)}`]),
  ].join('\n');
}

/** Returns the footer of a command's help: its free text and its examples. */
function helpFooterOf(command: Command): { text: string; examples: string } {
  let all = '';
  command.configureOutput({ writeOut: (part) => (all += part) }).outputHelp();
  const after = all.slice(command.helpInformation().length);
  const [, text = '', examples = ''] =
    /^(.*?)\n?Examples?:\n(.*?)(?:\nExit status:.*)?$/s.exec(after.trimStart()) ?? [];
  return { text: text.trim(), examples: examples.replace(/^ {2}/gm, '').trim() };
}

function optionsOf(command: Command): string {
  const help = command.createHelp();
  const options = help.visibleOptions(command).filter(({ long }) => long !== '--help');
  const rows = options.map((option) => [
    code(option.flags.replaceAll('|', '\\|')),
    `${option.mandatory ? 'required: ' : ''}${escapeMarkdown(help.optionDescription(option))}`,
  ]);
  return markdownTable(['Option', 'Description'], rows);
}

function environment(): string {
  const rows = Object.entries(cliVariables).map(([name, { fallback, meaning }]) => [
    code(name),
    fallback === '' ? '' : code(fallback),
    escapeMarkdown(meaning),
  ]);
  return markdownTable(['Variable', 'Default', 'Description'], rows);
}

function exitStatuses(): string {
  const rows = exitTable.map(({ status, code: name, meaning }) => [
    String(status),
    name === undefined ? '' : `[${name}](errors.md#${name})`,
    escapeMarkdown(meaning),
  ]);
  return markdownTable(['Status', 'Error code', 'Description'], rows);
}

const exitsText = (exits: (typeof exitStatusesByCommand)[string]): string =>
  exits.map(({ status, meaning }) => `- ${status}: ${escapeMarkdown(meaning)}\n`).join('');

const anchorOf = (command: Command): string => commandPath(command).replaceAll(' ', '-');

const sentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;

const fenced = (text: string): string => `\`\`\`\n${text}\n\`\`\`\n`;

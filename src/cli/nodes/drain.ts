import { Command } from 'commander';
import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import type { DeployRequest } from '../../generated/covey/v1/DeployRequest.ts';
import { type Problem, problemText } from '../../lib/problem.ts';
import { clusterMethodNamed, clusterMethods } from '../../rpc/proto.ts';
import type { ClusterCalls } from '../../workflows/calls.ts';
import { type DrainEvent, prepareDrain, runDrain } from '../../workflows/drain.ts';
import {
  appsWithServicesOn,
  assertQuorumSurvives,
  type DrainMove,
  type DrainPlan,
} from '../../workflows/drain-plan.ts';
import { planDrainWithReadySlaves } from '../../workflows/drain-slaves.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import {
  asksAboutCommits,
  describeNewerCommit,
  hasGitSource,
  printCommitDeclined,
  unknownCommitText,
} from '../newer-commit.ts';
import { assertCanConfirm, type ConfirmationOptions, runOperationOnPeer, shouldProceed } from '../operate.ts';
import { YES_HELP } from '../options.ts';
import { formatTable, print, printAdvice, printJson, sanitizeLine, sanitizeText } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';

interface Options extends ConfirmationOptions {
  to?: string;
  replicas?: boolean;
  sameCommit?: boolean;
  wait?: boolean;
  dnsWait: boolean;
  check?: boolean;
}

/** The plan and the result of a drain. `--json` prints this object. */
interface DrainReport {
  node: string;
  moves: Omit<DrainMove, 'repo' | 'branch'>[];
  /** Apps that keep their replica on the node. */
  replicas: string[];
  /** Apps with services that stay on the node because of the `covey.nodes` label. */
  services: string[];
  /** About the apps that share a resource and that the moves separate. Absent if there are none. */
  warnings?: Problem[];
  moved: string[];
  failed: { app: string; code: string; message: string }[];
}

const help = `
Cordons the node, removes it from the DNS records that covey manages, and waits
for their TTL. Both last until you run \`covey node uncordon\`.

Then moves the apps one at a time, as \`covey move\` does. Each app moves to its
replica if the replica can run it. Otherwise it moves to the \`--to\` node, or to
a node with enough memory and disk space. If a move fails, covey continues with
the other apps. Run the command again to move the remaining ones.

By default, the node stays a replica, and becomes the replica of each moved app
that had one. This suits a reboot, because replication catches up afterwards. To
remove the node permanently, pass \`--replicas\`. covey then assigns the replicas
to other nodes. If no other node is available, the app has no replica.

Services whose \`covey.nodes\` label names the node stay on it. The plan and the
result list their apps. covey moves nothing if a service with the \`covey.quorum\`
label would have too few members without the node.

Examples:
  covey node drain node1 --plan
  covey node drain node1 --same-commit
  covey node drain node1 --replicas --yes`;

export function drain(): Command {
  return new Command('drain')
    .description('move all apps off a node')
    .argument('<node>', 'node to drain')
    .option('--to <node>', 'target for the apps that cannot move to their replica')
    .option('--replicas', 'also move the replicas off the node')
    .option('--same-commit', "deploy each app's running commit instead of the newest commit of its branch")
    .option('--wait', 'wait if another operation has locked an app, instead of failing its move')
    .option('--no-dns-wait', 'move the apps without waiting for the DNS update and its TTL')
    .option('--plan', 'print the planned moves without changing anything')
    .option('--check', 'check only that quorum services would survive a restart of the node or its Docker')
    .option('--yes', YES_HELP)
    .addHelpText('after', help)
    .action(async (node: string, options: Options, command: Command) => {
      const { to = '', replicas = false, plan: planOnly = false, check = false, yes = false } = options;
      assertCanConfirm({ plan: planOnly || check, yes });
      await withPeer(command, async (session) => {
        const { connection, signal, json } = session;
        const listApps = () => connection.call(clusterMethods.Apps, {}, { signal });
        const [{ apps }, { nodes }] = await Promise.all([
          listApps(),
          connection.call(clusterMethods.Nodes, {}, { signal }),
        ]);
        if (check) {
          assertQuorumSurvives(node, { apps, nodes });
          if (json) printJson({ node });
          else print(`${node} can be restarted: each service has enough members without it.`);
          return;
        }
        const plan = await planDrainWithReadySlaves(
          callsOf(session),
          { node, to, replicas },
          { apps, nodes },
          signal,
        );
        const report = createReport(node, plan);
        if (!json) print(planText(report));
        else if (planOnly || !yes) printJson(report);
        if (report.failed.length > 0) process.exitCode = EXIT_PROBLEMS;
        const hasMoves = plan.moves.length > 0;
        const isChecked = asksAboutCommits(options, session);
        const newer = isChecked ? await reportNewerCommits(plan.moves, apps, session) : [];
        const moveQuestion =
          newer.length > 0 ? 'Move these apps and deploy the newer commits?' : 'Move these apps?';
        const question = hasMoves ? moveQuestion : `Cordon ${node} and withdraw its traffic?`;
        if (!(await shouldProceed(options, question, session))) {
          if (newer.length > 0) printCommitDeclined();
          return;
        }
        const deploy = async (request: DeployRequest, app: string) => {
          // A drain can take hours, during which other branches may get new commits.
          const sameCommit = request.sameCommit || (isChecked && !newer.includes(app));
          await runOperationOnPeer(
            session,
            clusterMethods.Deploy,
            { ...request, sameCommit },
            { isAnnounced: true },
          );
          return [];
        };
        await prepare(node, options.dnsWait, session);
        try {
          for await (const event of runDrain(plan.moves, {
            node,
            deployOptions: { wait: options.wait ?? false, sameCommit: options.sameCommit ?? false },
            listApps,
            deploy,
            signal,
          }))
            await reportEvent(event, report, session);
          // If an app runs on several nodes, its previous master may now run one of its services.
          report.services = appsWithServicesOn(node, (await listApps()).apps);
        } finally {
          if (report.failed.length > 0) process.exitCode = EXIT_PROBLEMS;
          if (json) printJson(report);
          else if (hasMoves) print(await session.shorten(resultText(report)));
        }
      });
    });
}

const callsOf = ({ connection }: CliSession): Pick<ClusterCalls, 'call'> => ({
  call: <Reply>(name: string, request: object, signal: AbortSignal) =>
    connection.call(clusterMethodNamed<Reply>(name), request, { signal }),
});

/** Prints a line for each app whose move may deploy a newer commit, and returns their names. */
async function reportNewerCommits(
  moves: readonly DrainMove[],
  apps: readonly App[],
  session: CliSession,
): Promise<string[]> {
  const names: string[] = [];
  for (const { app: name, repo, branch, from, to } of moves) {
    const app = apps.find((each) => each.name === name);
    if (app === undefined || !hasGitSource(app) || from.master === to.master) continue;
    // The plan is for the current master, because the new one may depend on the earlier moves.
    const newer = await describeNewerCommit(app, { repo, branch }, session).catch(() => {
      session.signal.throwIfAborted();
      return unknownCommitText(app); // one app must not prevent the drain, and its move reports the error
    });
    if (newer === undefined) continue;
    print(await session.shorten(newer));
    names.push(name);
  }
  return names;
}

async function prepare(node: string, waits: boolean, session: CliSession): Promise<void> {
  const { signal, json } = session;
  for await (const event of prepareDrain(callsOf(session), { node, waits }, signal)) {
    if ('warning' in event) printAdvice(`warning: ${sanitizeLine(problemText(event.warning))}`);
    else if (!json) print(sanitizeLine(event.message));
  }
}

function createReport(
  node: string,
  { moves, replicas, services, unreadable, unplaced, warnings }: DrainPlan,
): DrainReport {
  return {
    node,
    moves: moves.map(({ app, from, to }) => ({ app, from, to })),
    replicas,
    services,
    ...(warnings.length > 0 && { warnings }),
    moved: [],
    failed: [
      ...unreadable.map(({ app, error }) => ({ app, code: 'invalid', message: error })),
      ...unplaced.map(({ app, error }) => ({ app, code: 'refused', message: error })),
    ],
  };
}

/** Records an event in the report, and prints it unless the output is JSON. */
async function reportEvent(
  event: DrainEvent,
  report: DrainReport,
  { json, shorten }: CliSession,
): Promise<void> {
  const { app } = event.move;
  if (event.kind === 'started' && !json) print(await shorten(`\n${app}: ${moveText(event.move)}`));
  if (event.kind === 'moved') report.moved.push(app);
  if (event.kind !== 'failed') return;
  const { code, message, hint } = event.error;
  report.failed.push({ app, code, message });
  if (!json) print(sanitizeText(await shorten(`${app}: ${message}`)));
  if (!json && hint) for (const line of (await shorten(hint)).split('\n')) print(sanitizeLine(line));
}

function planText({ node, moves, replicas, services, failed, warnings = [] }: DrainReport): string {
  const rows = moves.map(({ app, from, to }) => [
    app,
    arrow(from.master, to.master),
    arrow(from.slave, to.slave),
  ]);
  return [
    formatTable(['APP', 'MASTER', 'SLAVE'], rows, `No apps to move off ${node}.`),
    ...(replicas.length === 0 ? [] : [`${node} remains the replica of: ${replicas.join(', ')}`]),
    ...(services.length === 0
      ? []
      : [
          `${node} runs services with the \`covey.nodes\` label for: ${services.join(', ')}`,
          `These services stay on ${node} as long as the label includes it.`,
        ]),
    ...warnings.map((warning) => `warning: ${sanitizeLine(problemText(warning))}`),
    ...failed.map(({ app, message }) => `Cannot plan a move for ${app}: ${sanitizeLine(message)}`),
  ].join('\n');
}

function resultText({ node, moves, services, moved, failed }: DrainReport): string {
  const summary = `\nMoved ${moved.length} of ${moves.length} apps off ${node}.`;
  const remainingServices = [
    `${node} is not empty. It runs services with the \`covey.nodes\` label for: ${services.join(', ')}`,
    'These services stay until the node is removed, or until you deploy with a label that excludes it.',
  ];
  return [
    summary,
    ...failed.map(({ app, message }) => `  ${app}: ${sanitizeLine(message)}`),
    ...(services.length === 0 ? [] : remainingServices),
  ].join('\n');
}

const moveText = ({ from, to }: DrainMove): string =>
  from.master === to.master ? `replica ${arrow(from.slave, to.slave)}` : arrow(from.master, to.master);

const arrow = (from: string, to: string): string =>
  from === to ? from || '-' : `${from || '-'} -> ${to || '-'}`;

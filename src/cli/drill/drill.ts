import { Command, InvalidArgumentError } from 'commander';
import { openDrillLanes } from '../../drill/lanes.ts';
import { MAX_DRILL_RATE } from '../../drill/load.ts';
import { drillSiteUrl } from '../../drill/sites.ts';
import { HOUR_MS, parseInterval } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import {
  DEFAULT_DRILL_RATE,
  type Drill,
  drillSitesOf,
  drillTargetsOf,
  planDrill,
} from '../../workflows/drill-plan.ts';
import { type DrillDriver, moveBackAfterDrill, runDrill } from '../../workflows/drill-run.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { findDeployedApp } from '../names/resolve.ts';
import { assertCanConfirm, type ConfirmationOptions, shouldProceed } from '../operate.ts';
import { APP_HELP, PLAN_HELP, parsePositiveIntegerOption, YES_HELP } from '../options.ts';
import { print, printJson } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import { showOperationProgress } from '../show-progress.ts';
import { formatDrillPlan, formatDrillReport } from './plan.ts';

interface Options extends ConfirmationOptions {
  to?: string;
  redeployOnly?: boolean;
  rate?: number;
  path?: string;
  expect?: string;
  timeout?: Timeout;
}

interface Timeout {
  text: string;
  ms: number;
}

const help = `
Redeploys the app at its running commit, moves it to another node and moves it
back. Meanwhile, covey sends requests to the app's first HTTP site and first
HTTPS site through every live node. It alternates between HTTP/1.1 keep-alive
connections, new connections and HTTP/2. It does not validate certificates.

A request fails unless it returns, within a minute, the same status and body as
before the drill. With \`--expect\`, the body must contain that text instead. If
the page varies and \`--expect\` is not set, the body must be complete and not
empty. If the server closes a keep-alive connection just as a request is sent,
covey resends the request once, like a browser, and counts it as retried.

Ctrl-C stops the load and undoes the running operation. If a drill fails, covey
moves the app back. If it cannot, or after Ctrl-C, it prints the command to run.

Examples:
  covey debug drill shop --plan
  covey debug drill shop --to node3 --rate 200 --path /up
  covey debug drill shop --redeploy-only --expect 'Our shop' --yes`;

export function drill(): Command {
  return new Command('drill')
    .description('count failed requests during a test redeploy and move')
    .argument('<app>', APP_HELP)
    .option('--to <node>', 'move the app to this node (default: its replica, or else another live node)')
    .option('--redeploy-only', 'redeploy the app without moving it')
    .option(
      '--rate <n>',
      `send this many requests per second, at most ${MAX_DRILL_RATE} (default: ${DEFAULT_DRILL_RATE})`,
      parseRate,
    )
    .option('--path <path>', "request this path (default: the path in the site's address)", parsePath)
    .option('--expect <text>', 'require this text in each response, instead of an identical body')
    .option('--timeout <time>', 'abort the drill after this time, such as 30m (default: 1h)', parseTimeout)
    .option('--plan', PLAN_HELP)
    .option('--yes', YES_HELP)
    .addHelpText('after', help)
    .action(async (name: string, options: Options, command: Command) => {
      const { plan: planOnly = false, yes = false } = options;
      const { timeout = { text: '1h', ms: HOUR_MS } } = options;
      assertCanConfirm({ plan: planOnly, yes });
      await withPeer(command, async (session) => {
        const { connection, signal, json } = session;
        const app = await findDeployedApp(name, session);
        const sites = drillSitesOf(app, options.path);
        const { nodes } = await connection.call(clusterMethods.Nodes, {}, { signal });
        const { to = '', redeployOnly = false } = options;
        const planned: Drill = {
          app: app.name,
          sites: sites.map(drillSiteUrl),
          rate: options.rate ?? DEFAULT_DRILL_RATE,
          ...planDrill(app, { to, redeployOnly }, nodes),
          failures: [],
        };
        if (!json) print(await session.shorten(formatDrillPlan(planned)));
        else if (planOnly || !yes) printJson(planned);
        if (!(await shouldProceed(options, 'Start the drill?', session))) return;
        const targets = drillTargetsOf(planned, sites, nodes);
        const lanes = await openDrillLanes(targets, { text: options.expect, signal });
        await withTimeout(timeout, session, async (limited) => {
          const driver = createCliDriver(app.name, await session.shorten(app.name), limited);
          const failure = await runDrill(planned, { app, lanes, driver });
          if (planned.all.failed > 0) process.exitCode = EXIT_PROBLEMS;
          if (json) printJson(planned);
          else print(`\n${formatDrillReport(planned)}`);
          if (failure) throw await moveBackAfterDrill(planned, app, failure, driver);
        });
      });
    });
}

const createCliDriver = (name: string, shortName: string, session: CliSession): DrillDriver => ({
  signal: session.signal,
  deploy: async (request) => {
    const { connection, signal } = session;
    const { outcome } = await showOperationProgress(
      connection.stream(clusterMethods.Deploy, request, { signal }),
      session,
      { isAnnounced: true },
    );
    return outcome?.sentBytes ?? 0;
  },
  master: async () => (await findDeployedApp(name, session)).master,
  onPhase: ({ phase, master }) => {
    const activity = {
      redeploy: 'redeploying on',
      there: 'moving to',
      back: 'moving back to',
      home: 'returning to',
    }[phase];
    if (!session.json) print(`\n${shortName}: ${activity} ${master}`);
  },
});

async function withTimeout(
  { text, ms }: Timeout,
  session: CliSession,
  work: (session: CliSession) => Promise<void>,
): Promise<void> {
  const expired = new AbortController();
  const error = new CoveyError('timeout', `The drill did not finish within ${text}.`, {
    hint: 'Increase `--timeout`. A move takes as long as the initial copy of the volumes.',
  });
  const timer = setTimeout(() => expired.abort(error), ms);
  try {
    await work({ ...session, signal: AbortSignal.any([session.signal, expired.signal]) });
  } finally {
    clearTimeout(timer);
  }
}

function parseTimeout(text: string): Timeout {
  const ms = parseInterval(text);
  if (ms > 0 && ms <= 24 * HOUR_MS) return { text, ms };
  throw new InvalidArgumentError('Expected a duration of at most one day.');
}

function parseRate(text: string): number {
  const value = parsePositiveIntegerOption(text);
  if (value <= MAX_DRILL_RATE) return value;
  throw new InvalidArgumentError(`Expected at most ${MAX_DRILL_RATE}.`);
}

function parsePath(text: string): string {
  if (/^\/[!-~]*$/.test(text)) return text;
  throw new InvalidArgumentError(
    'Expected a path that starts with "/". Percent-encode spaces and non-ASCII characters.',
  );
}

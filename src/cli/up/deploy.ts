import { randomUUID } from 'node:crypto';
import { dataLossWarningsOf, dataRisksOf } from '../../app/changes/data-risks.ts';
import type { Plan__Output as Plan } from '../../generated/covey/v1/Plan.ts';
import type { SettingsReply__Output as SettingsReply } from '../../generated/covey/v1/SettingsReply.ts';
import type { UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { DURABLE_LIMITS_TEXT } from '../../lib/failover-texts.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { hasReason, readProgressWarning, readWarnings, warningProgress } from '../../lib/warnings.ts';
import { assertPeerSupported } from '../../rpc/peer-support.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { briefFailoverLines, failoverLines } from '../apps/failover-text.ts';
import { type RehearsalFlags, rehearseAndConfirm } from '../apps/rehearsal.ts';
import { FailedStartError } from '../containers/failed-start-hint.ts';
import { type ConfirmationOptions, runOperationOnPeer, runWithConsent } from '../operate.ts';
import { formatTitledList, print, printJson, printWrapped, sanitizeLine } from '../output.ts';
import { planLines } from '../progress-text.ts';
import { askYesOrNo, terminalPrompt } from '../prompt.ts';
import type { CliSession } from '../session.ts';
import { type ProgressOptions, withSlowSteps } from '../show-progress.ts';
import { createWarningPrinter } from '../warning-text.ts';
import { reportProtectedSites } from './proxy-labels.ts';
import { type SummaryTextOptions, summaryLines } from './summary-text.ts';

export interface UpOperationFlags extends ConfirmationOptions, RehearsalFlags {
  wait?: boolean;
  requestId?: string;
  /** False with `--no-start`. */
  start?: boolean;
}

export interface UpDeployOptions extends UpOperationFlags {
  /** The app's settings. Without them, this is the first deploy with settings. */
  stored?: SettingsReply | undefined;
  /** A plan that the caller has already requested for exactly this request. */
  planned?: PlannedUp | undefined;
  /** The protected sites whose sign-in is printed. Default: all that the request protects. */
  reportedSites?: readonly string[];
}

export interface PlannedUp {
  plan: Plan;
  /** The plan's warnings, and those that the peer sent before it. */
  warnings: Problem[];
}

/**
 * Runs `Up`. The first deploy shows the summary and asks for confirmation. A later one asks only if
 * it would drop data, end its protection or stop the app. Returns true if the app was deployed.
 */
export async function deployWithSettings(
  session: CliSession,
  changes: UpRequest,
  options: UpDeployOptions,
): Promise<boolean> {
  const { stored, yes, plan, planned, start } = options;
  await assertPeerSupported(session, changes);
  if (options.rehearse) {
    const request = { ...changes, acceptDefaults: yes ?? false, wait: options.wait ?? false };
    const tested = await rehearseAndConfirm(session, clusterMethods.Up, request, options);
    if (tested === undefined) return false;
    return await deployWithSettings(session, { ...changes, ...tested }, { ...options, rehearse: false });
  }
  // A dry run would delay every redeploy by a second, although few of them need a confirmation.
  if (stored?.hasSettings && !yes && !plan && !planned && start !== false) {
    try {
      return await reviewAndDeploy(session, { ...changes, refuseDataRisks: true }, options);
    } catch (thrown) {
      if (asCoveyError(thrown).reason !== 'data-risk') throw thrown;
    }
  }
  return reviewAndDeploy(session, changes, options);
}

async function reviewAndDeploy(
  session: CliSession,
  changes: UpRequest,
  options: UpDeployOptions,
): Promise<boolean> {
  const { stored, yes = false, wait = false } = options;
  const noStart = options.start === false;
  const requestId = options.requestId || randomUUID();
  const request = { ...changes, wait, noStart, acceptDefaults: yes, requestId };
  const needsReview =
    !request.refuseDataRisks && (options.plan || !yes || (stored === undefined && !session.json));
  const planned = needsReview ? (options.planned ?? (await requestUpPlan(session, request))) : undefined;
  const review = { ...options, isAdoption: request.adopt ?? false };
  const isReviewed = planned !== undefined && hasToBeReviewed(planned.plan, options);
  if (isReviewed && !(await reviewPlan(session, planned, review))) return false;
  if (options.plan) return false;
  const display: ProgressOptions = {
    shown: isReviewed ? planned.plan : undefined,
    servingLines: (app, plan) => loadUrlLines(session, app, { plan, isFirst: stored === undefined }),
  };
  // The peer chooses the nodes of a new app for each request, but the user has confirmed these.
  // Without a question, it chooses again, so that concurrent deploys spread out.
  const pinned = planned && !yes && stored === undefined && !request.adopt ? nodesOfPlan(planned.plan) : {};
  const { plan, outcome } = await runWithConsent(
    session,
    (fields) => runOperationOnPeer(session, clusterMethods.Up, { ...request, ...pinned, ...fields }, display),
    { yes, shownPlan: planned?.plan, hasYesFlag: true },
  ).catch((thrown: unknown) => {
    throw stored || request.adopt || noStart ? thrown : withSetupHint(thrown, request.app ?? '');
  });
  if (outcome)
    await reportProtectedSites(
      session,
      outcome.app,
      options.reportedSites ?? request.protect,
      request.protectFrom,
    );
  if (outcome && !session.json)
    for (const line of imageVolumeLines(plan, stored ? undefined : planned?.plan, stored)) print(line);
  if (request.durable === 'on' && !session.json && !isReviewed) print(DURABLE_LIMITS_TEXT);
  return true;
}

/**
 * Returns a line for each new unnamed volume that no summary has shown. Only the pull or the build
 * reveals the `VOLUME` of an image.
 */
function imageVolumeLines(
  plan: Plan | undefined,
  shown: Plan | undefined,
  stored: SettingsReply | undefined,
): string[] {
  const { paths = [], slave } = plan?.summary ?? {};
  const wasShown = (path: string) => shown?.summary?.paths.some((each) => each.path === path);
  const effect = slave ? `is replicated to ${slave}` : 'is not replicated, because the app has no replica';
  return paths
    .filter(({ path, mounts, protection }) => protection === 'replicated' && mounts.includes(path))
    .filter(({ path, volume }) => !stored?.volumes.includes(volume) && !wasShown(path))
    .map(({ path }) => sanitizeLine(`${path} is stored in a volume that ${effect}.`));
}

/** Returns the URLs of an app that was just deployed. Only its record has those of a CADDYFILE. */
async function loadUrlLines(
  { connection, signal }: CliSession,
  app: string,
  { plan, isFirst }: { plan: Plan | undefined; isFirst: boolean },
): Promise<string[]> {
  const { urls } = await connection
    .call(clusterMethods.Settings, { app }, { signal })
    // The deploy has succeeded, so this must not fail the command.
    .catch(() => ({ urls: plan?.summary?.sites.map(({ url }) => url) ?? [] }));
  if (urls.length === 0 && isFirst)
    return [`${app} has no domain. Add one with \`covey domain add ${app} HOST\`.`];
  return urls.map(sanitizeLine);
}

/** Returns a request's plan without printing it, or undefined if the request has already run. */
export async function requestUpPlan(
  { connection, signal, json }: CliSession,
  request: UpRequest,
): Promise<PlannedUp | undefined> {
  const warnings: Problem[] = [];
  let plan: Plan | undefined;
  let hasRun = false;
  const stream = connection.stream(clusterMethods.Up, { ...request, planOnly: true }, { signal });
  for await (const progress of withSlowSteps(stream, { json })) {
    const warning = readProgressWarning(progress);
    if (warning) warnings.push(warning);
    plan = progress.plan ?? plan;
    hasRun ||= progress.outcome !== null;
  }
  if (plan) return { plan, warnings: [...warnings, ...readWarnings(plan)] };
  if (hasRun) return undefined;
  throw new CoveyError('unavailable', `The peer did not return a plan for ${request.app}.`, {
    hint: 'Nothing was changed. Run the command again.',
  });
}

interface ReviewContext extends Pick<UpDeployOptions, 'stored'> {
  isAdoption: boolean;
}

type SummaryContext = ReviewContext & Pick<SummaryTextOptions, 'isBrief'>;

const dataRisksOfPlan = (plan: Plan, stored: SettingsReply): string[] =>
  dataRisksOf({ warnings: readWarnings(plan), paths: plan.summary?.paths }, stored);

/** A redeploy that risks no data and leaves the app running needs no review. */
function hasToBeReviewed(plan: Plan, { stored, plan: isPlanOnly = false }: UpDeployOptions): boolean {
  return isPlanOnly || !stored || stopsRunningApp(plan) || dataRisksOfPlan(plan, stored).length > 0;
}

/** Shows as much of a plan as the user has to see. Returns true if the deploy should run. */
async function reviewPlan(
  session: CliSession,
  planned: PlannedUp,
  { stored, isAdoption, plan: isPlanOnly = false, yes = false }: UpDeployOptions & ReviewContext,
): Promise<boolean> {
  const { app } = planned.plan;
  const risks = stored ? dataRisksOfPlan(planned.plan, stored) : [];
  const stops = stopsRunningApp(planned.plan);
  // `--plan` is the way to see the accepted warnings again.
  const accepted = isPlanOnly ? readWarnings({ warningDetails: planned.plan.acceptedWarnings }) : [];
  const reviewed = { ...planned, warnings: [...planned.warnings, ...accepted] };
  // These warnings appear in the question instead.
  if (stored && !isPlanOnly && !yes)
    session.shownWarnings.push(
      ...dataLossWarningsOf(readWarnings(planned.plan)).map((warning) => ({ app, ...warning })),
    );
  const isBrief = !isPlanOnly && !session.verbose;
  printPlanned(session, reviewed, { stored, isAdoption, isBrief, hasSteps: isPlanOnly });
  if (isPlanOnly || yes) return !isPlanOnly;
  const riskList = [
    ...(stops ? [`This deploy stops ${app}.`] : []),
    ...(risks.length > 0 ? [formatTitledList('This deploy affects data:', risks)] : []),
  ].join('\n');
  const prompt = terminalPrompt(session.signal);
  if (prompt === undefined)
    throw new CoveyError(
      'invalid',
      `Cannot ask for confirmation: standard input is not a terminal. ${riskList}`,
      {
        hint: 'Nothing was changed. Pass `--yes` to deploy anyway.',
      },
    );
  const question = stored
    ? `${riskList}\nDeploy ${app} anyway?`
    : `${isAdoption ? 'Adopt' : 'Deploy'} ${app}?`;
  const isConfirmed = await askYesOrNo(prompt, await session.shorten(question), !stored && !isAdoption);
  if (!isConfirmed) printNote(session, 'Nothing was deployed.');
  return isConfirmed;
}

/** Prints a plan. Without `hasSteps`, the summary of an app that has settings is omitted as known. */
export function printPlanned(
  session: CliSession,
  { plan, warnings }: PlannedUp,
  { hasSteps, ...context }: SummaryContext & { hasSteps: boolean },
): void {
  if (session.json) {
    printJson({ plan });
    return;
  }
  const printer = createWarningPrinter(session.shownWarnings);
  const hasSummary = hasSteps || !context.stored;
  const summary = hasSummary ? planSummaryLines(plan, context) : [];
  const warningLines = printer.list(warnings.map((warning) => ({ app: plan.app, ...warning })));
  const changes = planLines(plan, printer, {
    hasSteps: hasSteps || session.verbose,
    isAnnounced: hasSummary,
    areEntrancesListed: hasSummary && plan.summary !== null,
  });
  const lines = hasSummary
    ? [...summary, ...warningLines, ...(changes.length > 0 ? ['', ...changes] : [])]
    : [...changes, ...warningLines];
  printWrapped(`\n${lines.join('\n')}\n`);
}

export const nodesOfPlan = ({ summary }: Plan): { master: string; slave: string } => ({
  master: summary?.master ?? '',
  slave: summary?.slave ?? '',
});

function planSummaryLines(plan: Plan, { stored, isAdoption, isBrief = false }: SummaryContext): string[] {
  const { app, summary } = plan;
  // A change of only the slave has no summary.
  if (!summary) return [`app: ${app}`];
  const { master, slave } = summary;
  const slaveText = slave === '' ? 'no replica: the data is on one node only' : `${slave} (replica)`;
  const describeFailover = isBrief ? briefFailoverLines : failoverLines;
  const isNewVolume = (volume: string) => !isAdoption && !stored?.volumes.includes(volume);
  return [
    `app: ${app}`,
    ...summaryLines(summary, {
      hasReplica: slave !== '',
      isNewVolume,
      isBrief,
      entrances: plan.entrances?.after,
    }),
    sanitizeLine(`nodes: ${master} (master), ${slaveText}`),
    // Without a slave, there is no replica whose lag a failover could lose.
    ...(summary.failover
      ? describeFailover(app, slave === '' ? { ...summary.failover, intervalMs: 0 } : summary.failover)
      : []),
  ];
}

/** Prints a line that only people need. With `--json`, it is omitted. */
export function printNote({ json }: Pick<CliSession, 'json'>, note: string): void {
  if (!json) print(note);
}

/** Prints warnings that the CLI itself has found, in the form of an operation's warnings. */
export function printLocalWarnings(session: CliSession, app: string, warnings: readonly Problem[]): void {
  if (session.json) for (const warning of warnings) printJson(warningProgress(app, warning));
  else {
    const printer = createWarningPrinter(session.shownWarnings);
    for (const line of printer.list(warnings.map((warning) => ({ app, ...warning })))) printWrapped(line);
  }
}

const hasWarning = (plan: Plan, reason: 'stays-stopped' | 'app-stops'): boolean =>
  readWarnings(plan).some((warning) => hasReason(warning, reason));

const stopsRunningApp = (plan: Plan): boolean => hasWarning(plan, 'app-stops');

/** Mentions `--no-start` in the error of a new app whose containers have failed. */
function withSetupHint(thrown: unknown, app: string): unknown {
  if (!(thrown instanceof FailedStartError)) return thrown;
  const advice = `If ${app} needs a setup step before its first start, add \`--no-start\` to this command. Then run \`covey run ${shellQuote(app)} SERVICE -- COMMAND\` for the setup, and \`covey start ${shellQuote(app)}\`.`;
  return new FailedStartError(thrown.code, thrown.message, {
    cause: thrown,
    hint: `${thrown.hint} ${advice}`,
  });
}

import type { Command } from 'commander';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { assertCanConfirm } from '../operate.ts';
import { printJson } from '../output.ts';
import { askYesOrNo, terminalPrompt } from '../prompt.ts';
import { withPeer } from '../session.ts';
import { printNote } from '../up/deploy.ts';
import { type ImportContext, importSourceOf } from './context.ts';
import { createDataCopier } from './copy/data-copier.ts';
import { checkCopyTools } from './copy/host-tools.ts';
import type { HostContainer } from './discover/containers.ts';
import { discoverProject } from './discover/discover.ts';
import type { ImportFlags } from './flags.ts';
import { parseImportLocation } from './location.ts';
import { type ImportPlan, planImport } from './plan/plan-import.ts';
import { reviewImport } from './plan/review.ts';
import { connectRemoteHost } from './remote.ts';
import { type ImportResult, INCONSISTENT_COPY, reportImport } from './report.ts';
import { recoveryStepsOf, settleEarlierStop } from './resume.ts';
import { cutOver, resumableError } from './transfer/cutover.ts';
import { replicateWholeMounts, startImportedApp } from './transfer/finish.ts';
import { type OldApp, openOldApp } from './transfer/old-app.ts';
import { MAX_PAUSE_SECONDS, whilePaused } from './transfer/pause.ts';
import type { Reconnect } from './transfer/start-outcome.ts';
import { copyAfterStop, createDataRounds, createImportedApp, type DataRounds } from './transfer/transfer.ts';

/** Runs `covey app import`. */
export async function runImport(command: Command, typed: string, flags: ImportFlags): Promise<void> {
  const { destination, directory } = parseImportLocation(typed);
  assertCanConfirm(flags);
  const reconnect: Reconnect = (work, timeoutSignal) => withPeer(command, work, { timeoutSignal });
  await reconnect(async (session) => {
    const { signal } = session;
    const host = await connectRemoteHost(destination, { identity: flags.identity, signal });
    const open = async (): Promise<ImportContext> => {
      const project = await discoverProject(host, { directory, name: flags.project }, signal);
      return { session, host, project, flags };
    };
    try {
      const found = await open();
      const oldApp = openOldApp(host, found.project);
      const earlier = await settleEarlierStop(found, oldApp, reconnect);
      if (earlier.state !== 'finished')
        return await importProject(earlier.state === 'undone' ? await open() : found, reconnect);
      await replicateWholeMounts(found, earlier.app);
      const { restartCommand } = oldApp;
      await reportImport(found, {
        app: earlier.app,
        sentBytes: 0,
        isConsistent: true,
        killed: [],
        restartCommand,
      });
    } finally {
      await host.close();
    }
  }, surviveClosedTerminal());
}

/**
 * Returns a signal that aborts if the terminal or the output pipe closes. The process would
 * otherwise exit at once, and leave the old app stopped.
 */
function surviveClosedTerminal(): AbortSignal {
  const controller = new AbortController();
  const abort = () => controller.abort(new CoveyError('cancelled', 'Interrupted: the terminal was closed.'));
  process.on('SIGHUP', abort);
  for (const stream of [process.stdout, process.stderr])
    stream.removeAllListeners('error').on('error', abort);
  return controller.signal;
}

async function importProject(context: ImportContext, reconnect: Reconnect): Promise<void> {
  const { host, project, session, flags } = context;
  const oldApp = openOldApp(host, project);
  if (!project.containers.some(({ isRunning }) => isRunning)) {
    const isStoppedByImport = (await oldApp.findStoppingApp(session.signal)) !== undefined;
    throw new CoveyError(
      'refused',
      `The compose project ${project.name} in ${importSourceOf(context)} is not running.`,
      {
        hint: isStoppedByImport
          ? 'An import has stopped it. Run the command without `--plan` and `--rehearse` to continue that import.'
          : 'Start it with `docker compose up -d`, so that covey can see its images, variables and mounts.',
      },
    );
  }
  await checkCopyTools(host, session.signal);
  printNote(session, `Reading ${importSourceOf(context)}.`);
  const plan = await planImport(context);
  await reviewImport(context, plan);
  const choice = flags.plan ? undefined : await confirmImport(context, plan);
  if (choice === undefined) return;

  const { app } = plan;
  const request = await createImportedApp(context, plan);
  const whileOldAppRuns = <T>(work: Promise<T>) =>
    work.catch((thrown) => {
      throw resumableError(asCoveyError(thrown), app, `The old app on ${host.name} is still running.`);
    });
  const copier = await whileOldAppRuns(createDataCopier({ host, session, app }));
  try {
    const rounds = createDataRounds(context, plan, copier);
    await whileOldAppRuns(rounds.copyLive());
    const copyRest = () => copyAfterStop(context, { plan, request, rounds });
    const outcome = flags.rehearse
      ? await whileOldAppRuns(finishRehearsal(context, { plan, rounds, pause: choice.pause }))
      : await takeOver(context, { plan, oldApp, reconnect, copyRest });
    await replicateWholeMounts(context, app);
    const { restartCommand } = oldApp;
    await reportImport(context, { ...outcome, app, sentBytes: rounds.sentBytes(), restartCommand });
  } finally {
    await copier.close();
  }
}

/** Returns undefined if the user declines. */
async function confirmImport(
  { host, session, flags }: ImportContext,
  { app, isResumed, data }: ImportPlan,
): Promise<{ pause: boolean } | undefined> {
  const prompt = flags.yes ? undefined : terminalPrompt(session.signal);
  const pause = flags.pause ?? false;
  if (isResumed)
    printNote(session, `Resuming the import of ${app}. The data that was already copied is kept.`);
  if (prompt === undefined) return { pause };
  const question = flags.rehearse
    ? `Start a copy as ${app}?`
    : `Import ${app}? After the copy, this stops the app on ${host.name}.`;
  if (!(await askYesOrNo(prompt, question, false))) {
    printNote(session, 'Nothing was imported.');
    return undefined;
  }
  if (!flags.rehearse || pause || data.copies.length === 0) return { pause };
  const offer = `A copy of a running database may be corrupt. Pause the original for the last round (at most ${MAX_PAUSE_SECONDS} s)?`;
  return { pause: await askYesOrNo(prompt, offer, false) };
}

type ImportOutcome = Pick<ImportResult, 'downtime' | 'isConsistent' | 'killed'>;

/** Starts the copy. The original keeps running, except for an optional pause. */
async function finishRehearsal(
  context: ImportContext,
  { plan, rounds, pause }: { plan: ImportPlan; rounds: DataRounds; pause: boolean },
): Promise<ImportOutcome> {
  const { host, project } = context;
  const hasData = plan.data.copies.length > 0;
  const running = project.containers.flatMap(({ id, isRunning }) => (isRunning ? id : []));
  if (pause && hasData) await whilePaused(host, running, rounds.copyFinal);
  const isConsistent = pause || !hasData;
  await startImportedApp(context, plan.app).catch((thrown) => {
    const error = asCoveyError(thrown);
    if (isConsistent || error.code !== 'failed') throw error;
    throw new CoveyError(error.code, error.message, { cause: error, hint: INCONSISTENT_COPY });
  });
  return { isConsistent, killed: [] };
}

interface TakeOver {
  plan: ImportPlan;
  oldApp: OldApp;
  reconnect: Reconnect;
  copyRest(): Promise<void>;
}

/** Stops the old app, and starts the new one with all of its data. */
async function takeOver(
  context: ImportContext,
  { plan, oldApp, reconnect, copyRest }: TakeOver,
): Promise<ImportOutcome> {
  const { host, session } = context;
  const { signal } = session;
  const { app } = plan;
  const { restartCommand } = oldApp;
  let groups: HostContainer[][] = [];
  let killed: string[] = [];
  const downtime = await cutOver({
    ...recoveryStepsOf(context, { app, oldApp, reconnect }),
    async prepareStop() {
      groups = await oldApp.prepareStop(app, plan.services, signal);
      if (session.json) printJson({ stopping: { app, restartCommand } });
      printNote(
        session,
        `Stopping the app on ${host.name}. If this command is killed, run it again, or restart the old app with \`${restartCommand}\`.`,
      );
    },
    stopOld: () => oldApp.stop(groups, signal),
    async copyRest() {
      await copyRest();
      killed = await oldApp.assertStopped(groups, signal);
    },
    startNew: (onRefused) => startImportedApp(context, app, onRefused),
  });
  return { downtime, killed, isConsistent: true };
}

import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { printJson } from '../output.ts';
import { printNote } from '../up/deploy.ts';
import type { ImportContext } from './context.ts';
import type { HostContainer } from './discover/containers.ts';
import type { ImportPlan } from './plan/plan-import.ts';
import { type ImportResult, INCONSISTENT_COPY } from './report.ts';
import { recoveryStepsOf } from './resume.ts';
import { cutOver } from './transfer/cutover.ts';
import type { OldApp } from './transfer/old-app.ts';
import { whilePaused } from './transfer/pause.ts';
import type { Reconnect } from './transfer/start-outcome.ts';
import { type DataRounds, startImportedApp } from './transfer/transfer.ts';

type ImportOutcome = Pick<ImportResult, 'downtime' | 'isConsistent' | 'killed'>;

/** Starts the copy. The original keeps running, except for an optional pause. */
export async function finishRehearsal(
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
export async function takeOver(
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

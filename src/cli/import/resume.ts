import { CoveyError } from '../../lib/errors.ts';
import { listApps } from '../names/resolve.ts';
import { printNote } from '../up/deploy.ts';
import { type ImportContext, importSourceOf } from './context.ts';
import { type CutoverSteps, resolveOrExplain } from './transfer/cutover.ts';
import type { OldApp } from './transfer/old-app.ts';
import { type Reconnect, resolveStartOutcome } from './transfer/start-outcome.ts';

/** The steps of a cutover that are also needed to recover from an interrupted one. */
export function recoveryStepsOf(
  { host, session }: ImportContext,
  { app, oldApp, reconnect }: { app: string; oldApp: OldApp; reconnect: Reconnect },
): Omit<CutoverSteps, 'prepareStop' | 'stopOld' | 'copyRest' | 'startNew'> {
  return {
    app,
    host: host.name,
    restartCommand: oldApp.restartCommand,
    note: (text) => printNote(session, text),
    resolveStart: () => resolveStartOutcome(reconnect, app),
    restartOld: oldApp.restart,
  };
}

type EarlierStop = { state: 'none' } | { state: 'undone' } | { state: 'finished'; app: string };

/**
 * Handles a project that an earlier import has stopped. Unless that import has finished, the old
 * app is restarted at once, so that it serves clients while the import catches up.
 * @throws CoveyError `refused` or `unavailable` if the app may be running elsewhere
 */
export async function settleEarlierStop(
  context: ImportContext,
  oldApp: OldApp,
  reconnect: Reconnect,
): Promise<EarlierStop> {
  const { host, project, session, flags } = context;
  const app = await oldApp.findStoppingApp(session.signal);
  if (app === undefined || flags.plan || flags.rehearse) return { state: 'none' };
  const listed = (await listApps(session)).find(({ name }) => name === app);
  const isRunning = project.containers.some((each) => each.isRunning);
  if (listed?.importing === '') return isRunning ? { state: 'none' } : { state: 'finished', app };
  if (listed === undefined && !isRunning)
    throw new CoveyError(
      'refused',
      `An earlier import stopped ${importSourceOf(context)} for the app ${app}, which this cluster does not have. It may have been renamed, or run in another cluster.`,
      {
        hint: `If it runs nowhere, restart the old app with \`${oldApp.restartCommand}\`, and import it again.`,
      },
    );
  if (listed) {
    const outcome = await resolveOrExplain(recoveryStepsOf(context, { app, oldApp, reconnect }));
    if (outcome === 'started') return { state: 'finished', app };
  }
  printNote(
    session,
    `An interrupted import stopped the old app on ${host.name}. Restarting it until the copy has caught up.`,
  );
  await oldApp.restart();
  return { state: 'undone' };
}

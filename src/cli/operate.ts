import { createInterface } from 'node:readline/promises';
import type { Command } from 'commander';
import { isPlainTerminal } from '../config/caller.ts';
import type { Outcome__Output as Outcome } from '../generated/covey/v1/Outcome.ts';
import type { PastOperation__Output as PastOperation } from '../generated/covey/v1/PastOperation.ts';
import type { Plan__Output as Plan } from '../generated/covey/v1/Plan.ts';
import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { sleep } from '../lib/sleep.ts';
import { clusterMethods, type Method } from '../rpc/proto.ts';
import { withApp } from './ask.ts';
import { plain, print, printJson } from './output.ts';
import { isGoingOn, progressText } from './progress-text.ts';
import { type Session, withPeer } from './session.ts';
import { createWarningPrinter, type WarningPrinter } from './warning-text.ts';

/** An undo may take so long on each node, in milliseconds. */
const PATIENCE = 10 * 60_000;
const AGAIN = 500;

export interface Asked {
  plan?: boolean;
  yes?: boolean;
}

type OperationRequest = { requestId?: string; planOnly?: boolean };

/**
 * What a verb does that changes an app: with `plan` it only shows the plan; where there is a
 * question, it shows the plan and asks, unless `yes`; then it does it, and shows it.
 */
export async function operateBy<Request extends OperationRequest>(
  command: Command,
  method: Method<Request, Progress>,
  request: NoInfer<Request> | ((session: Session) => Promise<NoInfer<Request>>),
  how: Asked & {
    question?: string | undefined;
    /** What asks for just what was shown, whatever has happened while somebody was reading. */
    asShown?: (plan: Plan) => Partial<Request>;
  },
): Promise<void> {
  const { plan = false, question, asShown } = how;
  const yes = question === undefined || (how.yes ?? false);
  assertAnswerable({ plan, yes });
  await withPeer(command, async (session) => {
    const wanted = typeof request === 'function' ? await request(session) : await withApp(request, session);
    const run = (more: Partial<Request>) => operate(session, method, { ...wanted, ...more });
    const shown = plan || !yes ? (await run({ planOnly: true } as Partial<Request>)).plan : undefined;
    if (plan || (!yes && !(await confirmed(question ?? '', session)))) return;
    const { outcome } = await run({ ...(shown && asShown?.(shown)), planOnly: false } as Partial<Request>);
    if (outcome && !session.json && method.path === clusterMethods.Deploy.path)
      await printSites(outcome, session);
  });
}

/** Where visitors find the app now. */
async function printSites({ app }: Outcome, { connection, signal }: Session): Promise<void> {
  try {
    const { apps } = await connection.call(clusterMethods.Apps, {}, { signal });
    for (const url of apps.find(({ name }) => name === app)?.urls ?? []) print(plain(url));
  } catch {} // the operation is done, and has been told of
}

/** @throws CoveyError `invalid` where an answer is needed and nobody can give one */
export function assertAnswerable({ plan, yes }: { plan: boolean; yes: boolean }): void {
  if (plan || yes || process.stdin.isTTY) return;
  throw new CoveyError('invalid', 'Cannot ask for confirmation: standard input is not a terminal.', {
    hint: 'Pass `--yes` to skip the confirmation, or `--plan` to see the plan first.',
  });
}

/** Asks on the terminal; anything but yes is no. */
export async function confirmed(question: string, { signal, shorten }: Session): Promise<boolean> {
  const prompt = `${await shorten(question)} [y/N] `;
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    const answer = await terminal.question(prompt, { signal });
    return /^y(es)?$/i.test(answer.trim());
  } finally {
    terminal.close();
  }
}

interface Told {
  plan?: Plan;
  outcome?: Outcome;
}

/**
 * Has a peer do an operation, and shows it. After Ctrl-C the peer undoes it, or finishes it where
 * it has committed already: this waits for the end, and the error says which of them it was. A
 * second Ctrl-C ends the waiting.
 */
export async function operate<Request extends OperationRequest>(
  session: Session,
  method: Method<Request, Progress>,
  request: Request,
): Promise<Told> {
  const { connection, signal } = session;
  const told: Told = {};
  try {
    return await follow(connection.stream(method, request, { signal }), session, told);
  } catch (thrown) {
    const { plan } = told;
    if (!signal.aborted || plan === undefined || request.planOnly) throw thrown;
    const id = request.requestId || (await idOf(plan, session));
    const end = id === undefined ? undefined : await endOf(session, plan.app, id);
    throw end === undefined ? thrown : interrupted(end);
  }
}

/**
 * Shows an operation as it goes: the plan, how each step ended, and how all of it did. On a
 * terminal what runs is shown below the lines that stay; with --verbose all that steps say stays.
 */
export async function follow(
  stream: AsyncIterable<Progress>,
  { json, verbose, shownWarnings }: Pick<Session, 'json' | 'verbose' | 'shownWarnings'>,
  told: Told = {},
): Promise<Told> {
  const begun = performance.now();
  const elapsed = () => performance.now() - begun;
  const warnings = createWarningPrinter(shownWarnings);
  const live = json || verbose ? undefined : await liveOn(process.stdout, elapsed, warnings);
  try {
    for await (const progress of stream) {
      const { plan, step, outcome } = progress;
      if (plan) told.plan = plan;
      if (outcome) told.outcome = outcome;
      if (json) printJson(withoutEmpty(progress));
      else if (live) live.show(progress);
      else if (verbose || !isGoingOn(step))
        for (const text of progressText(progress, elapsed(), warnings)) print(text);
    }
  } finally {
    live?.close();
    for (const line of warnings.flush()) print(line);
  }
  return told;
}

/** The live view where the terminal can have one; its size is 0 where nobody knows it. */
async function liveOn(out: typeof process.stdout, elapsed: () => number, warnings: WarningPrinter) {
  if (!out.isTTY || out.columns === 0 || isPlainTerminal()) return undefined;
  const { liveView } = await import('./live.ts');
  return liveView(out, elapsed, warnings);
}

/** Only what a message says: every field is there by default, most of them empty. */
function withoutEmpty(progress: Progress): Partial<Progress> {
  return Object.fromEntries(Object.entries(progress).filter(([, value]) => value !== null && value !== ''));
}

/** Of a request that the peer has named: it holds the app's lock until its end is written down. */
async function idOf({ app, operation }: Plan, { connection }: Session): Promise<string | undefined> {
  try {
    const { lock, lastOperation } = await connection.call(clusterMethods.App, { app });
    if (lock?.operation === operation) return lock.requestId;
    return lastOperation?.operation === operation ? lastOperation.id : undefined;
  } catch {
    return undefined; // then it is said that it was interrupted, and no more
  }
}

/** What the history says of it, once it has ended; undefined where that is not to be known. */
async function endOf(
  { connection, json }: Session,
  app: string,
  id: string,
): Promise<PastOperation | undefined> {
  const signal = AbortSignal.timeout(PATIENCE);
  let told = json;
  while (!signal.aborted) {
    try {
      const { operations } = await connection.call(clusterMethods.History, { app, limit: 20 }, { signal });
      const found = operations.find((operation) => operation.id === id);
      if (found) return found;
    } catch (thrown) {
      // A new app has no history before its first operation has ended.
      if (asCoveyError(thrown).code !== 'not-found') return undefined;
    }
    if (!told)
      process.stderr.write(
        'covey: Interrupted. Waiting for the operation to be undone. Press Ctrl-C again to stop waiting.\n',
      );
    told = true;
    await sleep(AGAIN, signal);
  }
  return undefined;
}

function interrupted({ app, operation, outcome, pending, toMaster }: PastOperation): CoveyError {
  const hint = `Run \`covey app ${app}\` to see the current state.`;
  if (outcome === 'done') {
    const where = toMaster === '' ? '' : ` The app is on ${toMaster}.`;
    return new CoveyError(
      'cancelled',
      `Interrupted too late: the ${operation} of ${app} was completed.${where}`,
      { hint },
    );
  }
  const left = pending ? 'is not fully undone yet, and covey will retry the undo' : 'was undone';
  return new CoveyError('cancelled', `Interrupted: the ${operation} of ${app} ${left}.`, { hint });
}

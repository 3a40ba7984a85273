import type { Command } from 'commander';
import type { PastOperation__Output as PastOperation } from '../generated/covey/v1/PastOperation.ts';
import type { Plan__Output as Plan } from '../generated/covey/v1/Plan.ts';
import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { pollFor } from '../lib/retry.ts';
import { clusterMethods, type RpcMethod } from '../rpc/proto.ts';
import { withFullAppName } from './call-and-print.ts';
import { withConversionConsent } from './conversion-consent.ts';
import { discardsWrites, withWritesConsent } from './discard-writes.ts';
import { sanitizeLine } from './output.ts';
import { promptOnTerminal } from './prompt.ts';
import { type CliSession, withPeer } from './session.ts';
import { type OperationResult, type ProgressOptions, showOperationProgress } from './show-progress.ts';

/** An undo may take this long on each node. */
const UNDO_TIMEOUT_MS = 10 * 60_000;
const POLL_INTERVAL_MS = 500;

const UNDOING_NOTICE =
  'Interrupted. Waiting for the operation to be undone. Press Ctrl-C again to stop waiting.';
const FINISHING_NOTICE =
  'Interrupted, but the change is already in effect. Waiting for the remaining steps. Press Ctrl-C again to let them finish in the background.';

/** The calls that start a release, after which the app's URLs are printed. */
const RELEASE_METHODS = [clusterMethods.Deploy, clusterMethods.Rollback, clusterMethods.ChangeSource];

export interface ConfirmationOptions {
  plan?: boolean;
  yes?: boolean;
}

type OperationRequest = { requestId?: string; planOnly?: boolean };

/**
 * Runs a command that changes an app. With `plan`, it only prints the plan. If there is a
 * `question`, it prints the plan's effects and asks for confirmation, unless `yes` is set. Then it
 * runs the operation and shows its progress. Nothing runs if `request` returns undefined.
 */
export async function runOperationCommand<Request extends OperationRequest>(
  command: Command,
  method: RpcMethod<Request, Progress>,
  request: NoInfer<Request> | ((session: CliSession) => Promise<NoInfer<Request> | undefined>),
  options: ConfirmationOptions & {
    question?: string | ((plan: Plan | undefined) => string) | undefined;
    /** Returns request fields that pin the confirmed plan, whatever changed during the prompt. */
    pinToPlan?: (plan: Plan) => Partial<Request>;
  },
): Promise<void> {
  const { plan = false, question, pinToPlan } = options;
  const yes = question === undefined || (options.yes ?? false);
  assertCanConfirm({ plan, yes });
  await withPeer(command, async (session) => {
    const baseRequest =
      typeof request === 'function' ? await request(session) : await withFullAppName(request, session);
    if (baseRequest === undefined) return;
    const run = (overrides: Partial<Request>, display: ProgressOptions) =>
      runOperationOnPeer(session, method, { ...baseRequest, ...overrides }, display);
    const shownPlan =
      plan || !yes ? (await run({ planOnly: true } as Partial<Request>, { hasSteps: plan })).plan : undefined;
    const prompt = typeof question === 'function' ? question(shownPlan) : (question ?? '');
    if (!(await shouldProceed({ plan, yes }, prompt, session))) return;
    const pinned = { ...(shownPlan && pinToPlan?.(shownPlan)), planOnly: false };
    const hasUrls = RELEASE_METHODS.some(({ path }) => path === method.path);
    const servingLines = hasUrls ? (app: string) => loadAppUrls(app, session) : undefined;
    await runWithConsent(
      session,
      (fields) => run({ ...pinned, ...fields } as Partial<Request>, { shown: shownPlan, servingLines }),
      {
        yes: options.yes === true,
        shownPlan,
        hasYesFlag: command.options.some(({ long }) => long === '--yes'),
      },
    );
  });
}

/**
 * Runs an operation, and asks on the terminal if it would leave unprotected writes behind or convert
 * a database.
 */
export function runWithConsent<Result>(
  session: CliSession,
  run: (fields: { discardWrites?: true; convertDatabases?: true }) => Promise<Result>,
  { yes, shownPlan, hasYesFlag }: { yes: boolean; shownPlan: Plan | undefined; hasYesFlag: boolean },
): Promise<Result> {
  const prompt = (question: string) => askForConfirmation(sanitizeLine(question), session);
  const ask = process.stdin.isTTY && !session.json ? prompt : undefined;
  return withWritesConsent(
    (writes) => withConversionConsent((conversion) => run({ ...writes, ...conversion }), { yes, ask }),
    { isGiven: yes || discardsWrites(shownPlan), hasYesFlag, ask },
  );
}

/** Returns the URLs at which the app is now served. */
async function loadAppUrls(app: string, { connection, signal }: CliSession): Promise<string[]> {
  try {
    const { apps } = await connection.call(clusterMethods.Apps, {}, { signal });
    return (apps.find(({ name }) => name === app)?.urls ?? []).map(sanitizeLine);
  } catch {
    return []; // the operation is committed, so this must not fail the command
  }
}

/** @throws CoveyError `invalid` if a confirmation is required and there is no terminal */
export function assertCanConfirm(
  { plan, yes }: ConfirmationOptions,
  hint = 'Pass `--yes` to skip the confirmation, or `--plan` to see the plan first.',
): void {
  if (plan || yes || process.stdin.isTTY) return;
  throw new CoveyError('invalid', 'Cannot ask for confirmation: standard input is not a terminal.', { hint });
}

/** Returns false with `plan`, true with `yes`, and otherwise the user's answer. */
export async function shouldProceed(
  { plan, yes }: ConfirmationOptions,
  question: string,
  session: Pick<CliSession, 'signal' | 'shorten'>,
): Promise<boolean> {
  return !plan && (yes || (await askForConfirmation(question, session)));
}

/** Prompts on the terminal. Returns true only for "y" or "yes". */
export async function askForConfirmation(
  question: string,
  { signal, shorten }: Pick<CliSession, 'signal' | 'shorten'>,
): Promise<boolean> {
  return /^y(es)?$/i.test(await promptOnTerminal(`${await shorten(question)} [y/N] `, signal));
}

/**
 * Runs an operation on a peer and shows its progress. After Ctrl-C, the peer undoes the operation,
 * or finishes it if it has already committed. This function waits for that, and its error states
 * which happened. A second Ctrl-C stops the wait.
 */
export async function runOperationOnPeer<Request extends OperationRequest>(
  session: CliSession,
  method: RpcMethod<Request, Progress>,
  request: Request,
  display: Omit<ProgressOptions, 'result'> = {},
): Promise<OperationResult> {
  const { connection, signal } = session;
  const result: OperationResult = {};
  try {
    const stream = connection.stream(method, request, { signal });
    return await showOperationProgress(stream, session, { hasSteps: request.planOnly, ...display, result });
  } catch (thrown) {
    const { plan } = result;
    if (!signal.aborted || plan === undefined || request.planOnly) throw thrown;
    const id = request.requestId || (await findRequestId(plan, session));
    const notice = result.isCommitted ? FINISHING_NOTICE : UNDOING_NOTICE;
    const finished = id === undefined ? undefined : await waitForResult(session, plan.app, id, notice);
    throw finished === undefined ? thrown : interruptedError(finished, plan);
  }
}

/**
 * Looks up the ID that the peer assigned to a request. The operation holds the app's lock until its
 * result is recorded, so it is in the lock or in the history.
 */
async function findRequestId(
  { app, operation }: Plan,
  { connection }: CliSession,
): Promise<string | undefined> {
  try {
    const { lock, lastOperation } = await connection.call(clusterMethods.App, { app });
    if (lock?.operation === operation) return lock.requestId;
    return lastOperation?.operation === operation ? lastOperation.id : undefined;
  } catch {
    return undefined; // the caller then reports only the interruption
  }
}

/** Waits for the operation to appear in the history. Returns undefined on an error or a timeout. */
async function waitForResult(
  { connection, json }: CliSession,
  app: string,
  id: string,
  notice: string,
): Promise<PastOperation | undefined> {
  const signal = AbortSignal.timeout(UNDO_TIMEOUT_MS);
  let isNoticePrinted = json;
  async function find(): Promise<PastOperation | null | undefined> {
    try {
      const { operations } = await connection.call(clusterMethods.History, { app, limit: 20 }, { signal });
      const found = operations.find((operation) => operation.id === id);
      if (found) return found;
    } catch (thrown) {
      // A new app has no history until its first operation has finished.
      if (asCoveyError(thrown).code !== 'not-found') return null;
    }
    if (!isNoticePrinted) process.stderr.write(`covey: ${notice}\n`);
    isNoticePrinted = true;
    return undefined;
  }
  return (await pollFor(find, { intervalMs: POLL_INTERVAL_MS }, signal)) ?? undefined;
}

function interruptedError(finished: PastOperation, { purpose, newMaster }: Plan): CoveyError {
  const { app, outcome, pending, toMaster } = finished;
  const operation = newMaster ? purpose : finished.operation;
  const hint = `Run \`covey app show ${app}\` to see the current state.`;
  if (outcome === 'done') {
    const location = toMaster === '' ? '' : ` The app is on ${toMaster}.`;
    return new CoveyError(
      'cancelled',
      `Interrupted too late: the ${operation} of ${app} was completed.${location}`,
      { hint },
    );
  }
  const undoState = pending ? 'is not fully undone yet, and covey will retry the undo' : 'was undone';
  return new CoveyError('cancelled', `Interrupted: the ${operation} of ${app} ${undoState}.`, { hint });
}

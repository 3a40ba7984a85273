import { randomUUID } from 'node:crypto';
import { type CronRun, cronRunsSchema, UPDATE_JOB } from '../../app/cron-runs.ts';
import { type CronCommand, nextRun } from '../../app/definition/cron.ts';
import { cronOperation, withOperation } from '../../app/history.ts';
import { projectOf } from '../../app/identity.ts';
import { CRON_PREFIX } from '../../app/keys.ts';
import { parseDeployDate } from '../../app/record.ts';
import { recordedIn } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Engine } from '../../docker/engine.ts';
import { runInService } from '../../docker/run-in-service.ts';
import { type AppFinding, type Check, checks, combineAppFindings, error } from '../../doctor/check.ts';
import { noteOperation } from '../../engine/operations/log.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import type { Logger } from '../../lib/logger.ts';
import { singleLine } from '../../lib/output-block.ts';
import type { Job, Kind } from './schedule.ts';

interface Runs {
  index: number;
  runs: Record<string, CronRun>;
}

interface CommandDeps {
  node: string;
  kv: Pick<Kv, 'get' | 'cas' | 'transaction'>;
  engine: Pick<Engine, 'containers' | 'exec'>;
  logger: Logger;
  update: UpdateByClock;
}

/**
 * Takes the newer images of an app, unless they are those that were `tried`, and did not come up.
 * Returns the failure, if any: `tried` names the images that failed to start, and `disrupted` means
 * that the app was interrupted. A failure with neither is retried before the next scheduled time.
 */
export type UpdateByClock = (
  app: string,
  tried: string | undefined,
  signal: AbortSignal,
) => Promise<{ error: string; tried?: string; disrupted?: boolean } | undefined>;

/** The first delay is the time for which `createNewest` caches a failed registry request. */
const UPDATE_RETRY_MS = { first: 15 * 60_000, longest: 6 * 3_600_000 };

/** The delay equals the time that the update has been failing, so it doubles with each attempt. */
function updateRetryTime(failingSince: number, now: number): number {
  return now + Math.min(Math.max(now - failingSince, UPDATE_RETRY_MS.first), UPDATE_RETRY_MS.longest);
}

type Clocked = Pick<CronCommand, 'name' | 'schedule' | 'timezone'>;

/** How long a command may take, in milliseconds. */
const LONGEST = 6 * 3_600_000;

/** Of a failure, in characters, for `covey status`. */
const MOST_TOLD = 200;

/** Several commands of an app often begin, and write that down, at the same moment. */
const TRIES = 20;

const RETRY = { first: 5_000, longest: 60_000 };

/**
 * Runs what apps have by the clock, each on its master, in a container of the app. That a run has
 * begun is written before it begins, so no other node begins it too, nor this one once more.
 */
export function commands({ node, kv, engine, logger, update }: CommandDeps): Kind & { checks: Check[] } {
  /** Of the apps whose master this node is. */
  let known = new Map<string, Runs>();
  /** What these have to run now. */
  let declared: { app: string; command: Clocked | CronCommand }[] = [];

  async function load(app: string): Promise<Runs> {
    const key = `${CRON_PREFIX}${app}`;
    const found = await kv.get(key, { consistent: true });
    if (found === undefined) return { index: 0, runs: {} };
    const runs = readJson(found.value, cronRunsSchema);
    if (runs === undefined)
      logger.warn({ app }, `Resetting the state of the app's cron jobs because ${key} cannot be read`);
    return { index: found.modifyIndex, runs: runs ?? {} };
  }

  /** @param before when it last began, as far as the caller knows; false: it has begun since */
  async function keep(app: string, name: string, run: CronRun, before: number | undefined): Promise<boolean> {
    for (let tries = 0; tries < TRIES; tries++) {
      const { index, runs } = known.get(app) ?? (await load(app));
      if (runs[name]?.at !== before) return false;
      const next = { ...runs, [name]: run };
      const written = await kv.cas(`${CRON_PREFIX}${app}`, JSON.stringify(next), index);
      known.set(app, written === undefined ? await load(app) : { index: written, runs: next });
      if (written !== undefined) return true;
    }
    return false;
  }

  async function run(
    app: string,
    { name, service, command }: CronCommand,
    signal: AbortSignal,
  ): Promise<string> {
    const what = { project: projectOf(app), name, service, command };
    return runInService(engine, what, { signal, timeoutMs: LONGEST });
  }

  async function begin(
    app: string,
    command: CronCommand,
    last: CronRun | undefined,
    signal: AbortSignal,
  ): ReturnType<Job['run']> {
    const { name, schedule } = command;
    const begun = Date.now();
    if (!(await keep(app, name, { schedule, at: begun }, last?.at))) return 'soon';
    const failure = await noted(app, command, signal);
    // What was due while it ran is left out.
    const now = Date.now();
    const at = nextRun(command, begun) <= now ? now : begun;
    if (failure !== undefined || at !== begun) await keep(app, name, { schedule, at, ...failure }, begun);
    return 'done';
  }

  async function runUpdate(
    app: string,
    job: Clocked,
    last: CronRun | undefined,
    signal: AbortSignal,
  ): ReturnType<Job['run']> {
    const { name, schedule } = job;
    const startedAt = Date.now();
    const failingSince = last?.error === undefined ? startedAt : (last.failingSince ?? last.at);
    // The previous failure stays stored during the run, so that its alert does not flap and its
    // retry survives a crash.
    const running: CronRun = { ...last, schedule, at: startedAt };
    if (running.retryAt !== undefined) running.retryAt = updateRetryTime(failingSince, startedAt);
    if (!(await keep(app, name, running, last?.at))) return 'soon';
    const failure = await update(app, last?.tried, signal);
    const now = Date.now();
    const at = nextRun(job, startedAt) <= now ? now : startedAt;
    const finished: CronRun = { schedule, at, tried: failure?.tried ?? last?.tried };
    if (failure !== undefined) {
      logger.warn({ app }, `A scheduled job failed: ${failure.error}`);
      finished.error = failure.error;
      finished.failingSince = failingSince;
      if (!failure.tried && !failure.disrupted) finished.retryAt = updateRetryTime(failingSince, now);
    }
    await keep(app, name, finished, startedAt);
    return 'done';
  }

  /** Runs a command, and writes into the history how it ended; why it failed, if it did. */
  async function noted(
    app: string,
    command: CronCommand,
    signal: AbortSignal,
  ): Promise<{ error: string } | undefined> {
    const { name } = command;
    const ended = {
      operation: cronOperation(name),
      by: node,
      begun: Date.now(),
      id: randomUUID(),
      coordinator: node,
      pending: false,
    };
    const note = (how: {
      outcome: 'done' | 'failed';
      output?: string;
      error?: { code: string; message: string };
    }) =>
      noteOperation({ kv, logger, app }, (history) =>
        withOperation(history, { ...ended, ended: Date.now(), ...how }),
      );
    try {
      const output = await run(app, command, signal);
      await note({ outcome: 'done', ...(output && { output }) });
      return undefined;
    } catch (thrown) {
      // The peer stops, or the app has left: it may run on, and nobody is there to tell its end.
      if (signal.aborted) throw thrown;
      const { code, message } = asCoveyError(thrown);
      logger.warn({ app }, `Cron job ${name} failed: ${message}`);
      await note({ outcome: 'failed', error: { code, message } });
      return { error: singleLine(message, { maxLength: MOST_TOLD }) };
    }
  }

  return {
    failure: 'Cannot run a scheduled job',
    // Else an app whose commands take long would hold up those of all others.
    atOnce: Number.POSITIVE_INFINITY,
    jobs: async (view) => {
      const own = recordedIn(view).filter(
        ({ record }) => record.master === node && (record.cron?.length || record.update),
      );
      const found = own.map(async ({ name }) => [name, known.get(name) ?? (await load(name))] as const);
      known = new Map(await Promise.all(found));
      declared = own.flatMap(({ name: app, record }) =>
        [...(record.cron ?? []), ...(record.update ? [{ ...record.update, name: UPDATE_JOB }] : [])].map(
          (command) => ({ app, command }),
        ),
      );
      const deployed = new Map(own.map(({ name, record }) => [name, parseDeployDate(record.deploy_date)]));
      return declared.map(({ app, command }) => {
        const last = known.get(app)?.runs[command.name];
        const from = last?.schedule === command.schedule ? last.at : (deployed.get(app) ?? Date.now());
        return {
          key: JSON.stringify([app, command.name]),
          about: { app },
          due: Math.min(nextRun(command, from), last?.retryAt ?? Number.POSITIVE_INFINITY),
          retry: RETRY,
          run: (signal) =>
            'command' in command ? begin(app, command, last, signal) : runUpdate(app, command, last, signal),
        };
      });
    },
    checks: checks('Run `docker logs covey-peer` to see the cause.', {
      'commands by the clock': async () =>
        combineAppFindings(
          declared.flatMap(({ app, command: { name } }) => {
            const failure = known.get(app)?.runs[name]?.error;
            return failure === undefined ? [] : jobFinding(app, name, failure);
          }),
          'no cron job or scheduled update has failed',
        ),
    }),
  };
}

function jobFinding(app: string, job: string, failure: string): AppFinding {
  const hint = `Run \`covey history ${app}\` for details.`;
  return job === UPDATE_JOB
    ? { app, reason: 'update-failed', ...error(`a scheduled job of ${app} failed: ${failure}`, hint) }
    : {
        app,
        reason: 'cron-job-failed',
        subject: job,
        ...error(`cron job ${job} of ${app} failed: ${failure}`, hint),
      };
}

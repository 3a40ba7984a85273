import { randomUUID } from 'node:crypto';
import { type CronRun, cronRunsSchema, type FailedImages, UPDATE_JOB } from '../../app/cron-runs.ts';
import { type CronJob, nextRun } from '../../app/definition/cron.ts';
import { cronOperation, withOperation } from '../../app/history.ts';
import { projectOf } from '../../app/identity.ts';
import { CRON_PREFIX } from '../../app/keys.ts';
import { type AppRecord, deployDirectory, parseDeployDate } from '../../app/record.ts';
import { isAppStopped, isServiceStopped } from '../../app/stopped.ts';
import { updateScheduleOf } from '../../app/update-schedule.ts';
import { createAppFilter } from '../../cluster/app-queries.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import type { Engine } from '../../docker/engine.ts';
import { commandOutputFilter, runInService } from '../../docker/run-in-service.ts';
import { updateHistory } from '../../engine/operations/log.ts';
import {
  type AppFinding,
  type Check,
  combineAppFindings,
  defineChecks,
  errorFinding,
} from '../../lib/check.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import { singleLine } from '../../lib/output-block.ts';
import type { RunScheduledUpdate } from '../images/index.ts';
import type { JobKind, ScheduledJob } from '../job.ts';

interface StoredRuns {
  index: number;
  runs: Record<string, CronRun>;
}

interface CronJobDeps extends Pick<ClusterContext, 'node' | 'logger' | 'deployRoot'> {
  kv: Pick<Kv, 'get' | 'cas' | 'transaction'>;
  engine: Pick<Engine, 'containers' | 'exec'>;
  compose: Pick<Compose, 'redactor'>;
  update: RunScheduledUpdate;
}

/** The first delay is the time for which `createDigestCache` caches a failed registry request. */
const UPDATE_RETRY_MS = { first: 15 * 60_000, longest: 6 * 3_600_000 };

/** The delay equals the time that the update has been failing, so it doubles with each attempt. */
function updateRetryTime(failingSince: number, now: number): number {
  return now + Math.min(Math.max(now - failingSince, UPDATE_RETRY_MS.first), UPDATE_RETRY_MS.longest);
}

type NamedSchedule = Pick<CronJob, 'name' | 'schedule' | 'timezone'>;

const CRON_JOB_TIMEOUT_MS = 6 * 3_600_000;

/** The length limit for an error that `covey status` shows. */
const MAX_ERROR_CHARS = 200;

/** Conflicts are common, because several cron jobs of an app often start at the same moment. */
const MAX_WRITE_ATTEMPTS = 20;

const RETRY_MS = { first: 5_000, longest: 60_000 };

/**
 * Runs cron jobs and scheduled image updates on each app's master. A cron job runs in one of the
 * app's containers. Each run is stored in Consul before it starts, so that neither another node nor
 * this one starts it a second time.
 */
export function cronJobs(deps: CronJobDeps): JobKind & { checks: Check[] } {
  const { node, kv, engine, compose, deployRoot, logger, update } = deps;
  /** The stored runs of the apps whose master is this node. */
  let runsByApp = new Map<string, StoredRuns>();
  /** The jobs that those apps currently declare. */
  let declared: { app: string; record: AppRecord; command: NamedSchedule | CronJob; isStopped: boolean }[] =
    [];
  /** The release directories of those apps that have variables. */
  let releasesWithVariables = new Map<string, string>();

  async function load(app: string): Promise<StoredRuns> {
    const key = `${CRON_PREFIX}${app}`;
    const found = await kv.get(key, { consistent: true });
    if (found === undefined) return { index: 0, runs: {} };
    const runs = readJson(found.value, cronRunsSchema);
    if (runs === undefined)
      logger.warn({ app }, `Resetting the state of the app's cron jobs because ${key} cannot be read`);
    return { index: found.modifyIndex, runs: runs ?? {} };
  }

  /**
   * Stores a run. Returns false if the job has started again in the meantime, or if the write keeps
   * conflicting.
   * @param previousAt the time of the last run, as far as the caller knows
   */
  async function storeRun(
    app: string,
    name: string,
    run: CronRun,
    previousAt: number | undefined,
  ): Promise<boolean> {
    for (let attempt = 0; attempt < MAX_WRITE_ATTEMPTS; attempt++) {
      const { index, runs } = runsByApp.get(app) ?? (await load(app));
      if (runs[name]?.at !== previousAt) return false;
      const next = { ...runs, [name]: run };
      const written = await kv.cas(`${CRON_PREFIX}${app}`, JSON.stringify(next), index);
      runsByApp.set(app, written === undefined ? await load(app) : { index: written, runs: next });
      if (written !== undefined) return true;
    }
    return false;
  }

  async function run(app: string, { name, service, command }: CronJob, signal: AbortSignal): Promise<string> {
    const project = projectOf(app);
    const filter = await commandOutputFilter(
      compose,
      { releaseDir: releasesWithVariables.get(app), project },
      signal,
    );
    const invocation = { project, name, service, command };
    return runInService(engine, invocation, { signal, timeoutMs: CRON_JOB_TIMEOUT_MS, filter });
  }

  /** Stores a run of a stopped service as done, so that it is not made up for after the start. */
  async function skipRun(
    app: string,
    { name, schedule }: NamedSchedule,
    last: CronRun | undefined,
  ): ReturnType<ScheduledJob['run']> {
    const skipped = { schedule, at: Date.now(), ...failedImagesOf(last) };
    return (await storeRun(app, name, skipped, last?.at)) ? 'done' : 'soon';
  }

  async function runCronJob(
    app: string,
    command: CronJob,
    last: CronRun | undefined,
    signal: AbortSignal,
  ): ReturnType<ScheduledJob['run']> {
    const { name, schedule } = command;
    const startedAt = Date.now();
    if (!(await storeRun(app, name, { schedule, at: startedAt }, last?.at))) return 'soon';
    const failure = await runAndRecord(app, command, signal);
    // Skip the runs that became due while this one was in progress.
    const now = Date.now();
    const at = nextRun(command, startedAt) <= now ? now : startedAt;
    if (failure !== undefined || at !== startedAt)
      await storeRun(app, name, { schedule, at, ...failure }, startedAt);
    return 'done';
  }

  async function runUpdate(
    app: string,
    job: NamedSchedule,
    { last, onlyChecks }: { last: CronRun | undefined; onlyChecks: boolean },
    signal: AbortSignal,
  ): ReturnType<ScheduledJob['run']> {
    const { name, schedule } = job;
    const startedAt = Date.now();
    const failingSince = last?.error === undefined ? startedAt : (last.failingSince ?? last.at);
    // The previous failure stays stored during the run, so that its alert does not flap and its
    // retry survives a crash.
    const running: CronRun = { ...last, schedule, at: startedAt };
    if (running.retryAt !== undefined) running.retryAt = updateRetryTime(failingSince, startedAt);
    if (!(await storeRun(app, name, running, last?.at))) return 'soon';
    const failure = await update(app, { ...failedImagesOf(last), onlyChecks }, signal);
    const now = Date.now();
    const at = nextRun(job, startedAt) <= now ? now : startedAt;
    const finished: CronRun = { schedule, at, ...failedImagesOf(failure?.tried ? failure : last) };
    if (failure !== undefined) {
      logger.warn({ app }, `A scheduled job failed: ${failure.error}`);
      finished.error = failure.error;
      finished.failingSince = failingSince;
      if (!failure.tried && !failure.disrupted && !failure.isLasting)
        finished.retryAt = updateRetryTime(failingSince, now);
    }
    await storeRun(app, name, finished, startedAt);
    return 'done';
  }

  /** Runs a cron job and records its outcome in the app's history. Returns the failure, if any. */
  async function runAndRecord(
    app: string,
    command: CronJob,
    signal: AbortSignal,
  ): Promise<{ error: string } | undefined> {
    const { name } = command;
    const operation = {
      operation: cronOperation(name),
      by: node,
      begun: Date.now(),
      id: randomUUID(),
      coordinator: node,
      pending: false,
    };
    const recordOutcome = (result: {
      outcome: 'done' | 'failed';
      output?: string;
      error?: { code: string; message: string };
    }) =>
      updateHistory({ kv, logger, app }, (history) =>
        withOperation(history, { ...operation, ended: Date.now(), ...result }),
      );
    try {
      const output = await run(app, command, signal);
      await recordOutcome({ outcome: 'done', ...(output && { output }) });
      return undefined;
    } catch (thrown) {
      // The peer is stopping, or the app has left this node. The command may still be running, so
      // its outcome is unknown.
      if (signal.aborted) throw thrown;
      const { code, message } = asCoveyError(thrown);
      logger.warn({ app }, `Cron job ${name} failed: ${message}`);
      await recordOutcome({ outcome: 'failed', error: { code, message } });
      return { error: singleLine(message, { maxLength: MAX_ERROR_CHARS }) };
    }
  }

  const appsWithJobs = createAppFilter(
    ({ record }) => record.master === node && (record.cron?.length || updateScheduleOf(record)),
  );

  return {
    name: 'cron job',
    hasOwnProblem: true,
    failure: 'Cannot run a scheduled job',
    // With a limit, the slow cron jobs of one app would delay those of all other apps.
    concurrency: Number.POSITIVE_INFINITY,
    jobs: async (view) => {
      const own = appsWithJobs(view);
      const found = own.map(async ({ name }) => [name, runsByApp.get(name) ?? (await load(name))] as const);
      runsByApp = new Map(await Promise.all(found));
      releasesWithVariables = new Map(
        own
          .filter(({ record }) => record.settings?.variables)
          .map(({ name, record }) => [name, deployDirectory(deployRoot, name, record)]),
      );
      declared = own.flatMap(({ name: app, record }) => {
        const commands: (NamedSchedule | CronJob)[] = [...(record.cron ?? []), ...updateJobsOf(record)];
        return commands.map((command) => ({
          app,
          record,
          command,
          isStopped: 'service' in command ? isServiceStopped(record, command.service) : isAppStopped(record),
        }));
      });
      return declared.map(({ app, record, command, isStopped }) => {
        const last = runsByApp.get(app)?.runs[command.name];
        const { due, mayBeResolved } = nextRunOf(record, command, last);
        return {
          key: JSON.stringify([app, command.name]),
          subject: { app },
          due: mayBeResolved ? 0 : due,
          retry: RETRY_MS,
          run: (signal) => {
            if (isStopped) return skipRun(app, command, last);
            return 'command' in command
              ? runCronJob(app, command, last, signal)
              : runUpdate(app, command, { last, onlyChecks: mayBeResolved && Date.now() < due }, signal);
          },
        };
      });
    },
    checks: defineChecks('Run `docker logs covey-peer` to see the cause.', {
      'commands by the clock': async () =>
        combineAppFindings(
          declared.flatMap(({ app, command: { name }, isStopped }) => {
            const last = runsByApp.get(app)?.runs[name];
            return last?.error === undefined || isStopped ? [] : jobFinding(app, name, last);
          }),
          'no cron job or scheduled update has failed',
        ),
    }),
  };
}

/**
 * Returns when a job is due. `mayBeResolved` means that a deploy or a new setting may have ended the
 * failure of an update, which is then checked at once, because the next run may be weeks away.
 */
function nextRunOf(record: AppRecord, job: NamedSchedule, last: CronRun | undefined) {
  const deployedAt = parseDeployDate(record.deploy_date);
  const configuredAt = (job.name === UPDATE_JOB && record.update_overrides?.since) || 0;
  const from = last?.schedule === job.schedule ? last.at : (deployedAt ?? Date.now());
  const changedAt = Math.max(deployedAt ?? 0, configuredAt);
  return {
    due: Math.min(nextRun(job, Math.max(from, configuredAt)), last?.retryAt ?? Number.POSITIVE_INFINITY),
    mayBeResolved:
      last !== undefined && hasFailedImages(last) && last.at < changedAt && changedAt <= Date.now(),
  };
}

function updateJobsOf(record: AppRecord): NamedSchedule[] {
  const update = updateScheduleOf(record);
  return update ? [{ name: UPDATE_JOB, schedule: update.schedule, timezone: update.timezone }] : [];
}

function failedImagesOf({ tried, triedError, triedInRehearsal }: FailedImages = {}): FailedImages {
  return { tried, triedError, triedInRehearsal };
}

/** Whether the run is an update that has failed because of its images. */
const hasFailedImages = ({ error, triedError }: CronRun): boolean =>
  error !== undefined && error === triedError;

function jobFinding(app: string, job: string, run: CronRun): AppFinding {
  const hint = `Run \`covey app history ${app}\` for details.`;
  if (job !== UPDATE_JOB) {
    const finding = errorFinding(`cron job ${job} of ${app} failed: ${run.error}`, hint);
    return { app, reason: 'cron-job-failed', subject: job, ...finding };
  }
  const { tried, triedInRehearsal } = hasFailedImages(run) ? failedImagesOf(run) : failedImagesOf();
  const nextStep = triedInRehearsal
    ? `The app was not changed. Run \`covey app update ${app} --rehearse\` for details. If the app cannot ` +
      `start in isolation, run \`covey app update ${app} --rehearse-first off\`.`
    : `${hint} Scheduled updates wait for newer images. To deploy these, run \`covey app update ${app}\`.`;
  return {
    app,
    reason: 'update-failed',
    // With the images as its subject, the failure of later images is a new problem and a new notification.
    ...(tried && { subject: tried }),
    ...errorFinding(`a scheduled job of ${app} failed: ${run.error}`, tried ? nextStep : hint),
  };
}

import { mkdir, readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { appModelOf } from '../../../app/model.ts';
import { type AppRecord, siteUrls } from '../../../app/record.ts';
import type { Compose } from '../../../docker/compose/compose.ts';
import { COPY_PROJECT } from '../../../docker/compose/isolated-copy.ts';
import { exclusiveAnonymousVolumes } from '../../../docker/containers.ts';
import type { Container } from '../../../docker/engine.ts';
import { retainedImageRepository } from '../../../docker/images/image-name.ts';
import { removeRelays } from '../../../docker/offline/relay.ts';
import { selectDrillSites } from '../../../drill/sites.ts';
import { type HealthTimes, waitUntilUp } from '../../../engine/actions/health.ts';
import { isServerError } from '../../../engine/actions/readiness/baseline.ts';
import { type RegainImage, startRelease } from '../../../engine/actions/start-release.ts';
import type { Action } from '../../../engine/plan.ts';
import { formatDuration } from '../../../lib/durations.ts';
import { abortError, asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { ifExists } from '../../../lib/files.ts';
import { sleep } from '../../../lib/sleep.ts';
import { warningFields } from '../../../lib/warnings.ts';
import { createWatched } from '../../../lib/watched.ts';
import { createSubvolume, deleteSubvolume, isSubvolume } from '../../../volumes/btrfs.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';
import type { NodeSecretFiles, WriteSecret } from '../../secrets/index.ts';
import type { CopyContents, CopyOptions, CopyResult, CopySource, RunCopy } from './copy.ts';
import { assertSpaceForCopy, type CopyLimitDeps, watchCopyLimits } from './copy-limits.ts';
import type { LinkTargets } from './link-targets.ts';
import { type CopyMember, planCopies } from './linked-apps.ts';
import { startLinkedCopy } from './linked-copy.ts';
import {
  baselineForCopy,
  type CopyUpstream,
  copyUpstreamsOf,
  OBSERVATION_MS,
  observeCopy,
  siteHeadersOf,
  timeSinceStart,
} from './observe-copy.ts';
import { type PrepareCopyDeps, prepareCopy } from './prepare-copy.ts';
import { formatProbedPage, waitForPage } from './probes.ts';

/** Runs isolated copies of apps on this node. */
export interface CopyRunner {
  run: RunCopy;
  /** Cancels the copies that yield to this kind of step. It does not wait for them. */
  yieldTo(app: string, action: Pick<Action, 'kind'>): void;
  /** Removes the remains of a copy that was interrupted, for example by a crash of the peer. */
  sweep(signal: AbortSignal): Promise<void>;
  /** Sweeps now and after each failed copy, until the signal aborts. */
  keepSwept(signal: AbortSignal): Promise<void>;
}

/**
 * The minimum time that the copy gets to become healthy. A database first replays its log, as after
 * a power failure, on a disk that is busy with other apps. Healthchecks may allow more.
 */
const MIN_HEALTH_TIMEOUT_MS = 10 * 60_000;

/** The timeout for removing the copy, which also happens if the caller has disconnected. */
const CLEANUP_TIMEOUT_MS = 10 * 60_000;

/** How long Docker may take to finish the requests of a compose process that was killed. */
const DOCKER_SETTLE_MS = 5_000;

/** A deploy gives up sooner on a release that is idle and does not respond, because clients are waiting. */
const HANG_TIMEOUT_MS = 30_000;

interface CopyRunnerDeps extends PrepareCopyDeps, CopyLimitDeps {
  compose: Compose;
  regainImage: RegainImage;
  health: HealthTimes;
  secrets: Pick<NodeSecretFiles, 'directory' | 'withTempDirectory'>;
  linkTargets: LinkTargets;
}

type CheckedCopy = Omit<CopyResult, 'node' | 'took'>;

export function createCopyRunner(deps: CopyRunnerDeps): CopyRunner {
  const { node, engine, store, secrets, logger } = deps;
  const health = { ...deps.health, timeout: Math.max(MIN_HEALTH_TIMEOUT_MS, deps.health.timeout) };
  // The path is that of earlier versions, so that their leftovers are removed too.
  const workDir = join(store.root, 'backups', 'proof');
  /** Has a workspace for each copy of a link's target, named after its project. */
  const linkedDir = join(workDir, 'linked');
  const withLock = createKeyedLock();
  /** The copies that are running or waiting. */
  const active = new Map<AbortController, CopySource>();
  const failures = createWatched(0);

  async function removeProject(project: string, signal: AbortSignal): Promise<void> {
    const all = await engine.containers({ signal });
    for (const { id } of all.filter((each) => each.project === project))
      await engine.removeContainer(id, { force: true, signal });
    for (const volume of [
      ...exclusiveAnonymousVolumes(all, project),
      ...(await engine.volumes({ project, signal })),
    ])
      await engine.removeVolume(volume, { signal });
    await removeRelays(engine, project, { signal });
    await engine.removeNetworks(project, { signal });
    for (const name of await engine.imageNames(retainedImageRepository(project), { signal }))
      await engine.untagImage(name, { signal });
  }

  async function removeCopy(signal: AbortSignal): Promise<void> {
    for (const project of [COPY_PROJECT, ...((await ifExists(readdir(linkedDir))) ?? [])])
      await removeProject(project, signal);
    if (await isSubvolume(workDir)) await deleteSubvolume(workDir, { signal });
  }

  /** Describes the responses of the copy's site upstreams. */
  async function describeResponses(
    source: CopySource,
    record: AppRecord,
    { containers, sites }: { containers: readonly Container[]; sites: readonly CopyUpstream[] },
    signal: AbortSignal,
  ): Promise<string> {
    const site = selectDrillSites(siteUrls(record)).at(-1);
    const responses: string[] = [];
    for (const { container: name, service, port, http, original } of sites) {
      const address = containers.find((each) => each.name === name)?.networks[COPY_PROJECT];
      if (!http || address === undefined) continue;
      // The running release has this server error too.
      if (isServerError(source.expected?.baseline.statuses?.[original] ?? 0)) continue;
      const target = {
        node,
        address,
        port,
        site: { scheme: 'http', host: site?.host ?? name, path: '/' } as const,
        // Send the header that the proxies send. Many apps respond with a redirect without it.
        headers: { 'x-forwarded-proto': site?.scheme ?? 'http' },
      };
      const what = `${service}:${port} of the ${source.term}`;
      // A new release has already had its time to start.
      const timeoutMs = source.expected ? HANG_TIMEOUT_MS : health.timeout;
      const page = await waitForPage(target, { what, timeoutMs, signal });
      responses.push(`${service}:${port} responds with ${formatProbedPage(page)}`);
    }
    if (responses.length === 0) return sites.length > 0 ? 'its ports are open' : 'its containers are running';
    const comparison = await source.compareResponses?.(record, signal);
    return [...responses, ...(comparison ? [comparison] : [])].join(', ');
  }

  async function startAndCheck(
    source: CopySource,
    { signal, report }: CopyOptions,
    { memory, put }: { memory: string; put: WriteSecret },
  ): Promise<CheckedCopy> {
    await mkdir(dirname(workDir), { recursive: true, mode: 0o700 });
    await createSubvolume(workDir, { signal });
    const contents = await source.load(
      { directory: workDir, memory, assertFreeSpace: (bytes) => assertSpaceForCopy(deps, source, bytes) },
      signal,
    );
    report('load', contents.summary);
    report('start', '');
    const { main, targets } = planCopies(
      { name: source.app, record: contents.record },
      deps.linkTargets.find,
    );
    // The secret files of each copy must exist until the last one has responded.
    const check = targets.reduceRight<(lacking: readonly string[]) => Promise<CheckedCopy>>(
      (next, member) => (lacking) =>
        secrets.withTempDirectory(member.project, async (memory, put) => {
          const workspace = { directory: join(linkedDir, member.project), memory, put };
          const target = deps.linkTargets.sourceOf(member.app, source);
          const own = await startLinkedCopy(
            { ...deps, health },
            { member, source: target, ...workspace },
            { signal, report },
          );
          return await next([...lacking, ...own]);
        }),
      (targetsLack) => checkLoadedCopy(source, contents, { main, put, targetsLack }, { signal, report }),
    );
    const checked = await check([]);
    const linked = targets.map(({ app }) => app.name).join(', ');
    return linked === '' ? checked : { ...checked, found: `${checked.found}; with a copy of ${linked}` };
  }

  async function checkLoadedCopy(
    source: CopySource,
    contents: CopyContents,
    { main, put, targetsLack }: { main: CopyMember; put: WriteSecret; targetsLack: readonly string[] },
    { signal, report }: CopyOptions,
  ): Promise<CheckedCopy> {
    const { releaseDir, warnings, lacking, allowedHosts, redact } = await prepareCopy(
      deps,
      source,
      contents,
      { member: main, workDir, put, signal },
    );
    try {
      const onLine = (line: string) => report('start', redact(line));
      const hookStartedAt = performance.now();
      await source.beforeStart?.({ releaseDir, volumesDir: join(workDir, 'volumes') }, { signal, report });
      const hookMs = Math.round(performance.now() - hookStartedAt);
      // The copy starts like the app, so that its time predicts the app's.
      const { managesTraffic } = appModelOf(contents.record);
      await startRelease(
        deps,
        { folder: releaseDir, project: COPY_PROJECT, managesTraffic },
        { signal, onLine },
      );
      report('ask', '');
      const sites = copyUpstreamsOf(contents, COPY_PROJECT);
      const baseline = source.expected && baselineForCopy(source.expected.baseline, sites);
      const containers = await waitUntilUp(
        { engine, health },
        {
          project: COPY_PROJECT,
          sites,
          managesTraffic,
          ...(baseline && { baseline, hangTimeoutMs: HANG_TIMEOUT_MS }),
        },
        { signal, report: (detail) => report('ask', detail) },
        COPY_PROJECT,
      );
      const startupMs =
        source.expected && hookMs + timeSinceStart(containers, source.expected.awaitedServices);
      if (baseline) {
        report('ask', `checking that the copy stays up for ${formatDuration(OBSERVATION_MS)}`);
        await observeCopy(
          engine,
          { ready: containers, sites, baseline, headers: siteHeadersOf(contents.record) },
          signal,
        );
      }
      const responses = await describeResponses(source, contents.record, { containers, sites }, signal);
      report('ask', responses);
      const hosts = allowedHosts.length > 0 ? `; allowed hosts: ${allowedHosts.join(', ')}` : '';
      return { found: `${responses}; ${contents.summary}${hosts}`, startupMs, ...warningFields(warnings) };
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code !== 'failed') throw thrown;
      // The message quotes the logs, and is stored. The hint was written for a deploy.
      const naming = message.includes(`${COPY_PROJECT}-`)
        ? `Containers named ${COPY_PROJECT}-* belong to the isolated copy that the ${source.term} started. `
        : '';
      const hint = naming + source.hints.response;
      const missing = [...lacking, ...targetsLack];
      if (missing.length === 0) throw new CoveyError(code, redact(message), { hint });
      const difference = `The copy ran without ${missing.join(', ')}, which may be why it failed.`;
      throw new CoveyError(code, redact(`${difference} ${message}`), { hint, reason: 'copy-differs' });
    }
  }

  async function runExclusively(source: CopySource, options: CopyOptions): Promise<CopyResult> {
    const { report } = options;
    const running = new AbortController();
    const signal = AbortSignal.any([options.signal, running.signal]);
    let result: CopyResult;
    try {
      await removeCopy(signal);
      void watchCopyLimits(deps, source, { volumesDir: join(workDir, 'volumes'), linkedDir }, signal).then(
        (error) => running.abort(error),
      );
      const startedAt = performance.now();
      const checked = await secrets.withTempDirectory(COPY_PROJECT, (memory, put) =>
        startAndCheck(source, { signal, report }, { memory, put }),
      );
      result = { node, took: Math.round(performance.now() - startedAt), ...checked };
    } catch (thrown) {
      const error = signal.aborted ? abortError(signal, `The ${source.term} of ${source.app}`) : thrown;
      await removeCopy(AbortSignal.timeout(CLEANUP_TIMEOUT_MS)).catch((cleanupError) =>
        logger.warn(
          { app: source.app },
          `Cannot clean up after a ${source.term}: ${asCoveyError(cleanupError).message}`,
        ),
      );
      throw error;
    } finally {
      running.abort();
    }
    report('clear', '');
    await removeCopy(AbortSignal.timeout(CLEANUP_TIMEOUT_MS));
    return result;
  }

  const sweep: CopyRunner['sweep'] = (signal) => withLock('copy', () => removeCopy(signal), signal);

  return {
    sweep,

    async run(source, { report, ...options }) {
      const [other] = active.values();
      report('load', other ? `waiting for another ${other.term} on ${node}` : '');
      const yielded = new AbortController();
      const signal = AbortSignal.any([options.signal, yielded.signal]);
      active.set(yielded, source);
      try {
        return await withLock('copy', () => runExclusively(source, { signal, report }), signal);
      } catch (thrown) {
        failures.set(failures.get() + 1);
        throw thrown;
      } finally {
        active.delete(yielded);
      }
    },

    yieldTo(app, { kind }) {
      for (const [controller, source] of active) {
        if (!source.yieldsTo?.includes(kind)) continue;
        source.onYield?.(app);
        // A tenant must not learn the names of other apps.
        const starting = app === source.app ? app : 'another app';
        const message = `The ${source.term} of ${source.app} was cancelled, because ${starting} is starting on ${node}.`;
        controller.abort(new CoveyError('locked', message, { hint: 'Try again after that operation.' }));
      }
    },

    async keepSwept(signal) {
      for await (const count of failures.changes(signal)) {
        if (count > 0) await sleep(DOCKER_SETTLE_MS, signal); // Docker reports no end of those requests.
        if (!signal.aborted) await sweep(signal);
      }
    },
  };
}

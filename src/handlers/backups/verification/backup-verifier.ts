import { mkdir, readdir, readFile, statfs, writeFile } from 'node:fs/promises';
import { basename, join, normalize } from 'node:path';
import { z } from 'zod';
import { formatSize } from '../../../access/sizes.ts';
import { upstreamsOf } from '../../../app/definition/sites.ts';
import { projectOf } from '../../../app/identity.ts';
import { type AppRecord, deployDirectory, recordSchema, siteUrls } from '../../../app/record.ts';
import { referencedHostPaths } from '../../../app/tenant/policy.ts';
import { findEscapingPaths } from '../../../docker/compose/checkout.ts';
import type { Compose } from '../../../docker/compose/compose.ts';
import { COPY_PROJECT, createIsolatedCopy } from '../../../docker/compose/isolated-copy.ts';
import { readPinnedModel, writePinnedModel } from '../../../docker/compose/release-files.ts';
import { exclusiveAnonymousVolumes } from '../../../docker/containers.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import {
  retainedImageId,
  retainedImageName,
  retainedImageRepository,
} from '../../../docker/images/image-name.ts';
import { selectDrillSites } from '../../../drill/sites.ts';
import { type HealthTimes, waitUntilUp } from '../../../engine/actions/health.ts';
import { type RegainImage, startRelease } from '../../../engine/actions/start-release.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { ifExists } from '../../../lib/files.ts';
import type { Logger } from '../../../lib/logger.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning, warningFields } from '../../../lib/warnings.ts';
import { createSubvolume, deleteSubvolume, isSubvolume } from '../../../volumes/btrfs.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import type { NodeSecretFiles } from '../../secrets/secret-files.ts';
import type { Repository, Restic } from '../restic/restic.ts';
import type { BackupStore } from '../store/store.ts';
import { revealBackedUpValues, writeCopyWithValues } from './copy-values.ts';
import {
  countFiles,
  type FileTotals,
  formatProbedPage,
  probePage,
  waitForPage,
} from './verification-probes.ts';
import type { VerificationResult, VerifyBackupCopy } from './verification-state.ts';

/** Verifies the backups of apps with a test restore on this node, one at a time. */
export interface BackupVerifier {
  verify: VerifyBackupCopy;
  /** Removes the remains of a test restore that was interrupted by a crash of the peer. */
  sweep(signal: AbortSignal): Promise<void>;
}

/** The fraction of the volume store that stays free for the apps. */
const RESERVED_FRACTION = 0.1;

/**
 * The minimum time that the copy gets to become healthy. A database first replays its log, as after
 * a power failure, on a disk that is busy with other apps. Healthchecks may allow more.
 */
const MIN_HEALTH_TIMEOUT_MS = 10 * 60_000;

/** The timeout for removing the copy, which also happens if the caller has disconnected. */
const CLEANUP_TIMEOUT_MS = 10 * 60_000;

/** The file `app.json` of a backup. */
const appFileSchema = z.looseObject({ app: z.string(), record: recordSchema });

export function createBackupVerifier(deps: {
  compose: Compose;
  regainImage: RegainImage;
  health: HealthTimes;
  node: string;
  deployRoot: string;
  engine: Engine;
  store: Pick<VolumeStore, 'root' | 'newest' | 'snapshotPath'>;
  restic: Pick<Restic, 'load' | 'size'>;
  backupStore: Pick<BackupStore, 'open'>;
  secrets: Pick<NodeSecretFiles, 'folder' | 'withTempDirectory'>;
  /** The address and ports on which clients reach this node's proxies. */
  edge: { address: string; http: number; https: number };
  logger: Pick<Logger, 'warn'>;
}): BackupVerifier {
  const { node, deployRoot, engine, compose, store, restic, backupStore, secrets, edge, logger } = deps;
  const health = { ...deps.health, timeout: Math.max(MIN_HEALTH_TIMEOUT_MS, deps.health.timeout) };
  const workDir = join(store.root, 'backups', 'proof');
  const withLock = createKeyedLock();

  async function removeCopy(signal: AbortSignal): Promise<void> {
    const all = await engine.containers({ signal });
    for (const { id } of all.filter(({ project }) => project === COPY_PROJECT))
      await engine.removeContainer(id, { force: true, signal });
    for (const volume of [
      ...exclusiveAnonymousVolumes(all, COPY_PROJECT),
      ...(await engine.volumes({ project: COPY_PROJECT, signal })),
    ])
      await engine.removeVolume(volume, { signal });
    await engine.removeNetworks(COPY_PROJECT, { signal });
    for (const name of await engine.imageNames(retainedImageRepository(COPY_PROJECT), { signal }))
      await engine.untagImage(name, { signal });
    if (await isSubvolume(workDir)) await deleteSubvolume(workDir, { signal });
  }

  async function assertFreeSpace(repository: Repository, id: string, signal: AbortSignal): Promise<void> {
    const needed = await restic.size(repository, id, signal);
    const { bavail, blocks, bsize } = await statfs(store.root);
    if (bavail * bsize - needed >= RESERVED_FRACTION * blocks * bsize) return;
    const free = formatSize(bavail * bsize);
    throw new CoveyError(
      'refused',
      `${node} does not have enough space for a test restore of ${formatSize(needed)}: ` +
        `${free} are free, and 10% of the disk is reserved for apps.`,
      { hint: 'Free up space in the volume store, or enlarge it. See docs/guides/disk-space.md.' },
    );
  }

  /** Writes the compose model of the copy and creates its secret files. */
  async function prepareCopy(
    app: string,
    {
      record,
      savedName,
      volumes,
      backupDir,
      put,
    }: {
      record: AppRecord;
      /** The name that the app had at the time of the backup. */
      savedName: string;
      /** The restored volumes. */
      volumes: readonly string[];
      backupDir: string;
      put: Parameters<TempSecretsWork>[1];
    },
    signal: AbortSignal,
  ): Promise<{ folder: string; warnings: Problem[] }> {
    const originalDir = deployDirectory(deployRoot, savedName, record);
    const releaseDir = join(workDir, 'release', basename(originalDir));
    const pinned = await readPinnedModel(releaseDir);
    if (pinned === undefined)
      throw new CoveyError('failed', `The backup of ${app} does not contain a release that can be started.`, {
        hint: `Deploy the app again, then run \`covey backup ${app}\`.`,
      });
    const revealed = record.settings ? await revealBackedUpValues(app, record, pinned, backupDir) : undefined;
    const model = revealed?.model ?? pinned;
    const emptyFile = join(workDir, 'nothing');
    await writeFile(emptyFile, '');
    const paths = referencedHostPaths(model).map((path) =>
      normalize(path).replace(originalDir, () => releaseDir),
    );
    const locations = {
      leaving: await findEscapingPaths(releaseDir, paths),
      project: projectOf(savedName),
      secrets: secrets.folder,
      emptyFile,
      release: { original: originalDir, copy: releaseDir },
      volumes: new Map(volumes.map((volume) => [volume, join(workDir, 'volumes', volume)])),
    };
    const copy = createIsolatedCopy(model, locations, (await engine.version({ signal })).version);
    // A missing image is fetched from another node when the copy starts.
    for (const [name, savedImage] of copy.images) {
      const currentImage = retainedImageName(projectOf(app), retainedImageId(savedImage) ?? '');
      for (const image of new Set([savedImage, currentImage]))
        if (await engine.imageId(image, { signal })) await engine.tagImage(image, name, { signal });
    }
    for (const file of copy.secrets) {
      const value = await ifExists(readFile(join(backupDir, 'secrets', file.name)));
      if (value !== undefined) await put(file, value);
      else if (!file.optional)
        throw new CoveyError('failed', `The backup of ${app} does not contain the secret ${file.name}.`, {
          hint: `Run \`covey secret set ${app} ${file.name}\`, then \`covey backup ${app}\`.`,
        });
    }
    const directories = { release: releaseDir, secrets: secrets.folder };
    if (revealed) await writeCopyWithValues(copy.config, revealed.files, directories, put);
    else await writePinnedModel(releaseDir, COPY_PROJECT, copy.config);
    const warnings = copy.missing.map((path) =>
      createWarning('backup-lacks-path', {
        subject: path,
        message: `The host path ${path} is not in any backup, so the test restore runs without its contents.`,
      }),
    );
    return { folder: releaseDir, warnings };
  }

  /**
   * Describes the amount of restored data, and compares it with this node's newest snapshots if
   * every volume has one.
   */
  async function describeRestoredData(volumes: readonly string[], signal: AbortSignal): Promise<string> {
    if (volumes.length === 0) return 'no volumes';
    const newest = await Promise.all(volumes.map((volume) => store.newest(volume)));
    const snapshots = newest.flatMap((snapshot) => (snapshot ? [store.snapshotPath(snapshot.name)] : []));
    const restored = await countAllFiles(
      volumes.map((volume) => join(workDir, 'volumes', volume)),
      signal,
    );
    if (snapshots.length < volumes.length) return formatTotals(restored);
    return `${formatTotals(restored)}, compared with ${formatTotals(await countAllFiles(snapshots, signal))} in the newest snapshots on ${node}`;
  }

  /** Describes the responses of the copy's site upstreams and of the live site. */
  async function describeResponses(
    record: AppRecord,
    { containers, sites }: { containers: readonly Container[]; sites: ReturnType<typeof copyUpstreamsOf> },
    signal: AbortSignal,
  ): Promise<string> {
    const site = selectDrillSites(siteUrls(record)).at(-1);
    const responses: string[] = [];
    for (const { container: name, service, port, http } of sites) {
      const address = containers.find((each) => each.name === name)?.networks[COPY_PROJECT];
      if (!http || address === undefined) continue;
      const target = {
        node,
        address,
        port,
        site: { scheme: 'http', host: site?.host ?? name, path: '/' } as const,
        // Send the header that the proxies send. Many apps respond with a redirect without it.
        headers: { 'x-forwarded-proto': site?.scheme ?? 'http' },
      };
      const page = await waitForPage(target, {
        what: `${service}:${port} of the test restore`,
        timeoutMs: health.timeout,
        signal,
      });
      responses.push(`${service}:${port} responds with ${formatProbedPage(page)}`);
    }
    if (responses.length === 0) return sites.length > 0 ? 'its ports are open' : 'its containers are running';
    if (site === undefined) return responses.join(', ');
    const port = edge[site.scheme];
    const live = await probePage({ node, address: edge.address, port, site: { ...site, path: '/' } }, signal)
      .then((page) => `responds with ${formatProbedPage(page)}`)
      .catch(() => 'does not respond'); // The backup is not at fault if the live site is down.
    signal.throwIfAborted();
    return `${responses.join(', ')}, the live site ${live}`;
  }

  async function runTestRestore(
    { app, id }: { app: string; id: string },
    { signal, report }: Parameters<VerifyBackupCopy>[1],
    [secretsDir, put]: Parameters<TempSecretsWork>,
  ): Promise<Pick<VerificationResult, 'found' | 'warnings' | 'warningDetails'>> {
    const { repository } = await backupStore.open(signal);
    await assertFreeSpace(repository, id, signal);
    await mkdir(join(store.root, 'backups'), { recursive: true, mode: 0o700 });
    await createSubvolume(workDir, { signal });
    const backupDir = join(secretsDir, 'backup');
    await restic.load(repository, { id, include: ['/app.json', '/secrets'], into: backupDir }, { signal });
    const appFile = JSON.parse(await readFile(join(backupDir, 'app.json'), 'utf8'));
    const { app: savedName, record } = appFileSchema.parse(appFile);
    await restic.load(repository, { id, include: ['/volumes', '/release'], into: workDir }, { signal });
    const volumes = (await ifExists(readdir(join(workDir, 'volumes')))) ?? [];
    const data = await describeRestoredData(volumes, signal);
    report('load', data);
    report('start', '');
    const { folder: releaseDir, warnings } = await prepareCopy(
      app,
      { record, savedName, volumes, backupDir, put },
      signal,
    );
    const onLine = (line: string) => report('start', line);
    await startRelease(
      { compose, engine, regainImage: deps.regainImage },
      { folder: releaseDir, project: COPY_PROJECT },
      { signal, onLine },
    );
    report('ask', '');
    const sites = copyUpstreamsOf(record);
    const reportHealth = (_: number, detail: string) => report('ask', detail);
    const containers = await waitUntilUp(
      { engine, health },
      { project: COPY_PROJECT, sites },
      { signal, report: reportHealth },
      COPY_PROJECT,
    );
    const responses = await describeResponses(record, { containers, sites }, signal);
    report('ask', responses);
    return { found: `${responses}; ${data}`, ...warningFields(warnings) };
  }

  async function verify(
    backup: { app: string; id: string },
    options: Parameters<VerifyBackupCopy>[1],
  ): Promise<VerificationResult> {
    const { signal, report } = options;
    const startedAt = performance.now();
    report('load', '');
    await removeCopy(signal);
    let took = 0;
    let result: Awaited<ReturnType<typeof runTestRestore>>;
    try {
      result = await secrets.withTempDirectory(COPY_PROJECT, (...tempDir) =>
        runTestRestore(backup, options, tempDir),
      );
      took = Math.round(performance.now() - startedAt);
    } catch (thrown) {
      await removeCopy(AbortSignal.timeout(CLEANUP_TIMEOUT_MS)).catch((cleanupError) =>
        logger.warn(
          { app: backup.app },
          `Cannot clean up after a test restore: ${asCoveyError(cleanupError).message}`,
        ),
      );
      throw thrown;
    }
    report('clear', '');
    await removeCopy(AbortSignal.timeout(CLEANUP_TIMEOUT_MS));
    return { node, took, ...result };
  }

  return {
    verify: (backup, options) => withLock('proof', () => verify(backup, options), options.signal),
    sweep: (signal) => withLock('proof', () => removeCopy(signal), signal),
  };
}

type TempSecretsWork = Parameters<NodeSecretFiles['withTempDirectory']>[1];

/** Returns the upstreams of the app's sites, with the container names of the copy. */
function copyUpstreamsOf(record: AppRecord) {
  const services = new Map(Object.entries(record.ct).map(([service, name]) => [name, service]));
  return upstreamsOf(record).flatMap(({ container, ...site }) => {
    const service = services.get(container);
    return service === undefined ? [] : [{ ...site, service, container: `${COPY_PROJECT}-${service}-1` }];
  });
}

async function countAllFiles(directories: readonly string[], signal: AbortSignal): Promise<FileTotals> {
  const all: FileTotals[] = [];
  for (const directory of directories) all.push(await countFiles(directory, signal));
  return {
    files: all.reduce((sum, { files }) => sum + files, 0),
    bytes: all.reduce((sum, { bytes }) => sum + bytes, 0),
  };
}

const formatTotals = ({ files, bytes }: FileTotals): string =>
  `${files} ${files === 1 ? 'file' : 'files'} (${formatSize(bytes)}B)`;

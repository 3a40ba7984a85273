import { mkdir, readdir, readFile, statfs, writeFile } from 'node:fs/promises';
import { basename, join, normalize } from 'node:path';
import { z } from 'zod';
import { formatSize } from '../../access/sizes.ts';
import { upstreamsOf } from '../../app/definition/sites.ts';
import { projectOf } from '../../app/identity.ts';
import { type AppRecord, deployFolder, recordSchema, siteUrls } from '../../app/record.ts';
import { pathsNamed } from '../../app/tenant/judge.ts';
import type { Answered, TryBackup } from '../../backups/proofs.ts';
import type { Repository, Restic } from '../../backups/restic.ts';
import type { BackupStore } from '../../backups/store.ts';
import { leavingPaths } from '../../docker/compose/checkout.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import { COPY, copyOf } from '../../docker/compose/copy.ts';
import { readSealed, writeSealed } from '../../docker/compose/release-files.ts';
import { ownUnnamed } from '../../docker/containers.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { keptRepository } from '../../docker/images/image-name.ts';
import { sitesOf } from '../../drill/sites.ts';
import { bringUp, type RegainImage } from '../../engine/actions/containers.ts';
import { type HealthTimes, untilUp } from '../../engine/actions/health.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { ifThere } from '../../lib/files.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, warningFields } from '../../lib/warnings.ts';
import { createSubvolume, deleteSubvolume, isSubvolume } from '../../volumes/btrfs.ts';
import { keyedLock } from '../../volumes/keyed-lock.ts';
import type { Store } from '../../volumes/store.ts';
import type { NodeSecretFiles } from '../secrets/files.ts';
import { type Amount, amountIn, lookAtPage, pageOf, pageText } from './looks.ts';

/** Backups of apps, tried on this node. */
export interface NodeProofs {
  prove: TryBackup;
  /** Removes what a peer has left that died. */
  sweep(signal: AbortSignal): Promise<void>;
}

interface ProofDeps {
  compose: Compose;
  regainImage: RegainImage;
  health: HealthTimes;
  node: string;
  deployRoot: string;
  engine: Engine;
  store: Pick<Store, 'root' | 'newest' | 'snapshotPath'>;
  restic: Pick<Restic, 'load' | 'size'>;
  where: Pick<BackupStore, 'open'>;
  secrets: Pick<NodeSecretFiles, 'folder' | 'lend'>;
  /** Where visitors reach this node. */
  edge: { address: string; http: number; https: number };
  logger: Pick<Logger, 'warn'>;
}

/** Of the store's disk so much stays free, for the apps. */
const SPARE = 0.1;

/**
 * Databases go through their log first, as after a power cut, from a disk that is busy with apps.
 * In milliseconds; healthchecks may allow more.
 */
const PATIENCE = 10 * 60_000;

/** To remove the copy, also for a caller who has gone, in milliseconds. */
const CLEARS = 10 * 60_000;

/** Of the file `app.json` of a backup. */
const about = z.looseObject({ record: recordSchema });

export function createProofs(deps: ProofDeps): NodeProofs {
  const { node, deployRoot, engine, compose, store, restic, where, secrets, edge, logger } = deps;
  const health = { ...deps.health, timeout: Math.max(PATIENCE, deps.health.timeout) };
  const place = join(store.root, 'backups', 'proof');
  const inTurn = keyedLock();

  async function clear(signal: AbortSignal): Promise<void> {
    const all = await engine.containers({ signal });
    for (const { id } of all.filter(({ project }) => project === COPY))
      await engine.removeContainer(id, { force: true, signal });
    for (const volume of [...ownUnnamed(all, COPY), ...(await engine.volumes({ project: COPY, signal }))])
      await engine.removeVolume(volume, { signal });
    await engine.removeNetworks(COPY, { signal });
    for (const name of await engine.imageNames(keptRepository(COPY), { signal }))
      await engine.untagImage(name, { signal });
    if (await isSubvolume(place)) await deleteSubvolume(place, { signal });
  }

  async function assertRoom(repository: Repository, id: string, signal: AbortSignal): Promise<void> {
    const needed = await restic.size(repository, id, signal);
    const { bavail, blocks, bsize } = await statfs(store.root);
    if (bavail * bsize - needed >= SPARE * blocks * bsize) return;
    const free = formatSize(bavail * bsize);
    throw new CoveyError(
      'refused',
      `${node} does not have enough space for a test restore of ${formatSize(needed)}: ` +
        `${free} are free, and 10% of the disk is reserved for apps.`,
      { hint: 'Free up space in the volume store, or enlarge it. See docs/guides/disk-space.md.' },
    );
  }

  /** Writes down how the copy is started, and puts its secrets in place. */
  async function prepare(
    app: string,
    {
      record,
      volumes,
      memory,
      put,
    }: {
      record: AppRecord;
      /** Those that came back. */
      volumes: readonly string[];
      memory: string;
      put: Parameters<Lent>[1];
    },
    signal: AbortSignal,
  ): Promise<{ folder: string; warnings: Problem[] }> {
    const was = deployFolder(deployRoot, app, record);
    const folder = join(place, 'release', basename(was));
    const read = await readSealed(folder);
    if (read === undefined)
      throw new CoveyError('failed', `The backup of ${app} does not contain a release that can be started.`, {
        hint: `Deploy the app again, then run \`covey backup ${app}\`.`,
      });
    const nothing = join(place, 'nothing');
    await writeFile(nothing, '');
    const paths = pathsNamed(read).map((path) => normalize(path).replace(was, () => folder));
    const places = {
      leaving: await leavingPaths(folder, paths),
      project: projectOf(app),
      secrets: secrets.folder,
      nothing,
      release: { was, is: folder },
      volumes: new Map(volumes.map((volume) => [volume, join(place, 'volumes', volume)])),
    };
    const copy = copyOf(read, places, (await engine.version({ signal })).version);
    // One that is not here is taken from another node when the copy starts.
    for (const [name, own] of copy.images)
      if (await engine.imageId(own, { signal })) await engine.tagImage(own, name, { signal });
    for (const file of copy.secrets) {
      const value = await ifThere(readFile(join(memory, 'secrets', file.name)));
      if (value !== undefined) await put(file, value);
      else if (!file.optional)
        throw new CoveyError('failed', `The backup of ${app} does not contain the secret ${file.name}.`, {
          hint: `Run \`covey secret set ${app} ${file.name}\`, then \`covey backup ${app}\`.`,
        });
    }
    await writeSealed(folder, COPY, copy.config);
    const warnings = copy.missing.map((path) =>
      createWarning('backup-lacks-path', {
        subject: path,
        message: `The host path ${path} is not in any backup, so the test restore runs without its contents.`,
      }),
    );
    return { folder, warnings };
  }

  /** How much came back, beside what the node itself has of the volumes, if it has any. */
  async function compared(volumes: readonly string[], signal: AbortSignal): Promise<string> {
    if (volumes.length === 0) return 'no volumes';
    const here = await Promise.all(volumes.map((volume) => store.newest(volume)));
    const snapshots = here.flatMap((found) => (found ? [store.snapshotPath(found.name)] : []));
    const came = await total(
      volumes.map((volume) => join(place, 'volumes', volume)),
      signal,
    );
    if (snapshots.length < volumes.length) return amountText(came);
    return `${amountText(came)}, compared with ${amountText(await total(snapshots, signal))} in the newest snapshots on ${node}`;
  }

  /** What the upstreams of its sites answer, and the live site. */
  async function answersOf(
    record: AppRecord,
    { containers, sites }: { containers: readonly Container[]; sites: ReturnType<typeof upstreamsIn> },
    signal: AbortSignal,
  ): Promise<string> {
    const site = sitesOf(siteUrls(record)).at(-1);
    const found: string[] = [];
    for (const { container: name, service, port, http } of sites) {
      const address = containers.find((each) => each.name === name)?.networks[COPY];
      if (!http || address === undefined) continue;
      const target = {
        node,
        address,
        port,
        site: { scheme: 'http', host: site?.host ?? name, path: '/' } as const,
        // As from the proxies: else many an app only says where to ask.
        headers: { 'x-forwarded-proto': site?.scheme ?? 'http' },
      };
      const page = await pageOf(target, {
        what: `${service}:${port} of the test restore`,
        within: health.timeout,
        signal,
      });
      found.push(`${service}:${port} responds with ${pageText(page)}`);
    }
    if (found.length === 0) return sites.length > 0 ? 'its ports are open' : 'its containers are running';
    if (site === undefined) return found.join(', ');
    const port = edge[site.scheme];
    const live = await lookAtPage({ node, address: edge.address, port, site: { ...site, path: '/' } }, signal)
      .then((page) => `responds with ${pageText(page)}`)
      .catch(() => 'does not respond'); // This is no fault of the backup.
    signal.throwIfAborted();
    return `${found.join(', ')}, the live site ${live}`;
  }

  async function tried(
    { app, id }: { app: string; id: string },
    { signal, report }: Parameters<TryBackup>[1],
    [memory, put]: Parameters<Lent>,
  ): Promise<Pick<Answered, 'found' | 'warnings' | 'warningDetails'>> {
    const { repository } = await where.open(signal);
    await assertRoom(repository, id, signal);
    await mkdir(join(store.root, 'backups'), { recursive: true, mode: 0o700 });
    await createSubvolume(place, { signal });
    const kept = join(memory, 'backup');
    await restic.load(repository, { id, include: ['/app.json', '/secrets'], into: kept }, { signal });
    const { record } = about.parse(JSON.parse(await readFile(join(kept, 'app.json'), 'utf8')));
    await restic.load(repository, { id, include: ['/volumes', '/release'], into: place }, { signal });
    const volumes = (await ifThere(readdir(join(place, 'volumes')))) ?? [];
    const data = await compared(volumes, signal);
    report('load', data);
    report('start', '');
    const { folder, warnings } = await prepare(app, { record, volumes, memory: kept, put }, signal);
    const onLine = (line: string) => report('start', line);
    await bringUp(
      { compose, engine, regainImage: deps.regainImage },
      { folder, project: COPY },
      { signal, onLine },
    );
    report('ask', '');
    const sites = upstreamsIn(record);
    const say = (_: number, detail: string) => report('ask', detail);
    const containers = await untilUp(
      { engine, health },
      { project: COPY, sites },
      { signal, report: say },
      COPY,
    );
    const pages = await answersOf(record, { containers, sites }, signal);
    report('ask', pages);
    return { found: `${pages}; ${data}`, ...warningFields(warnings) };
  }

  async function prove(
    what: { app: string; id: string },
    options: Parameters<TryBackup>[1],
  ): Promise<Answered> {
    const { signal, report } = options;
    const begun = performance.now();
    report('load', '');
    await clear(signal);
    let took = 0;
    let answered: Awaited<ReturnType<typeof tried>>;
    try {
      answered = await secrets.lend(COPY, (...lent) => tried(what, options, lent));
      took = Math.round(performance.now() - begun);
    } catch (thrown) {
      await clear(AbortSignal.timeout(CLEARS)).catch((left) =>
        logger.warn({ app: what.app }, `Cannot clean up after a test restore: ${asCoveyError(left).message}`),
      );
      throw thrown;
    }
    report('clear', '');
    await clear(AbortSignal.timeout(CLEARS));
    return { node, took, ...answered };
  }

  return {
    prove: (what, options) => inTurn('proof', () => prove(what, options), options.signal),
    sweep: (signal) => inTurn('proof', () => clear(signal), signal),
  };
}

type Lent = Parameters<NodeSecretFiles['lend']>[1];

/** Where the sites of the app send requests, by the names of the copy's containers. */
function upstreamsIn(record: AppRecord) {
  const services = new Map(Object.entries(record.ct).map(([service, name]) => [name, service]));
  return upstreamsOf(record).flatMap(({ container, ...site }) => {
    const service = services.get(container);
    return service === undefined ? [] : [{ ...site, service, container: `${COPY}-${service}-1` }];
  });
}

async function total(folders: readonly string[], signal: AbortSignal): Promise<Amount> {
  const all: Amount[] = [];
  for (const folder of folders) all.push(await amountIn(folder, signal));
  return {
    files: all.reduce((sum, { files }) => sum + files, 0),
    bytes: all.reduce((sum, { bytes }) => sum + bytes, 0),
  };
}

const amountText = ({ files, bytes }: Amount): string =>
  `${files} ${files === 1 ? 'file' : 'files'} (${formatSize(bytes)}B)`;

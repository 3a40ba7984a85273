import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { type AppRecord, recordSchema, siteUrls } from '../../../app/record.ts';
import { selectDrillSites } from '../../../drill/sites.ts';
import { formatSize } from '../../../lib/bytes.ts';
import { ifExists } from '../../../lib/files.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import {
  type CopySource,
  countFiles,
  type FileTotals,
  formatProbedPage,
  probePage,
} from '../../containers/index.ts';
import type { Restic } from '../restic/restic.ts';
import type { BackupStore } from '../store/store.ts';

/** The file `app.json` of a backup. */
const appFileSchema = z.looseObject({ app: z.string(), record: recordSchema });

interface BackupSourceDeps {
  node: string;
  store: Pick<VolumeStore, 'newest' | 'snapshotPath'>;
  restic: Pick<Restic, 'load' | 'size'>;
  backupStore: Pick<BackupStore, 'open'>;
  /** The address and ports on which clients reach this node's proxies. */
  edge: { address: string; http: number; https: number };
}

/** Returns the source of a test restore, which takes everything but the images from the backup. */
export function backupSource(deps: BackupSourceDeps, { app, id }: { app: string; id: string }): CopySource {
  const { restic, backupStore } = deps;
  return {
    app,
    term: 'test restore',
    origin: `The backup of ${app}`,
    hints: {
      release: `Deploy the app again, then run \`covey backup create ${app}\`.`,
      variables: `Run \`covey backup create ${app}\`, and check its warnings.`,
      secret: (name) => `Run \`covey secret set ${app} ${name}\`, then \`covey backup create ${app}\`.`,
      response:
        'Restore the backup into another volume to inspect its data. See docs/guides/restore-backup.md.',
    },
    async load({ directory, memory, assertFreeSpace }, signal) {
      const { repository } = await backupStore.open(signal);
      await assertFreeSpace(await restic.size(repository, id, signal));
      const backupDir = join(memory, 'backup');
      await restic.load(repository, { id, include: ['/app.json', '/secrets'], into: backupDir }, { signal });
      const appFile = appFileSchema.parse(JSON.parse(await readFile(join(backupDir, 'app.json'), 'utf8')));
      const data = { id, include: ['/volumes', '/release'], into: directory };
      await restic.load(repository, data, { signal, isBackground: true });
      return {
        name: appFile.app,
        record: appFile.record,
        summary: await describeRestoredData(deps, join(directory, 'volumes'), signal),
        readSecret: (name) => ifExists(readFile(join(backupDir, 'secrets', name))),
      };
    },
    missingPathWarning: (path) =>
      createWarning('backup-lacks-path', {
        subject: path,
        message: `The host path ${path} is not in any backup, so the test restore runs without its contents.`,
      }),
    compareResponses: (record, signal) => describeLiveSite(deps, record, signal),
  };
}

/**
 * Describes the amount of restored data, and compares it with this node's newest snapshots if every
 * volume has one.
 */
async function describeRestoredData(
  { node, store }: BackupSourceDeps,
  volumesDir: string,
  signal: AbortSignal,
): Promise<string> {
  const volumes = (await ifExists(readdir(volumesDir))) ?? [];
  if (volumes.length === 0) return 'no volumes';
  const newest = await Promise.all(volumes.map((volume) => store.newest(volume)));
  const snapshots = newest.flatMap((snapshot) => (snapshot ? [store.snapshotPath(snapshot.name)] : []));
  const restored = await countFiles([volumesDir], signal);
  if (snapshots.length < volumes.length) return formatTotals(restored);
  return `${formatTotals(restored)}, compared with ${formatTotals(await countFiles(snapshots, signal))} in the newest snapshots on ${node}`;
}

async function describeLiveSite(
  { node, edge }: BackupSourceDeps,
  record: AppRecord,
  signal: AbortSignal,
): Promise<string | undefined> {
  const site = selectDrillSites(siteUrls(record)).at(-1);
  if (site === undefined) return undefined;
  const port = edge[site.scheme];
  const live = await probePage({ node, address: edge.address, port, site: { ...site, path: '/' } }, signal)
    .then((page) => `responds with ${formatProbedPage(page)}`)
    .catch(() => 'does not respond'); // The backup is not at fault if the live site is down.
  signal.throwIfAborted();
  return `the live site ${live}`;
}

const formatTotals = ({ files, bytes }: FileTotals): string =>
  `${files} ${files === 1 ? 'file' : 'files'} (${formatSize(bytes)})`;

import type { VolumePair } from '../../app/volume-pairs.ts';
import type { EmitProgress } from '../../engine/operations/progress.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { PeerClients } from '../../rpc/peer-client.ts';
import type { AppBackup } from './backup.ts';
import type { LoadedBackup } from './contents/contents.ts';
import { remoteBackups } from './remote.ts';

interface DownloadOptions {
  node: string;
  backup: AppBackup;
  /** The volumes of the backup to download, each with the volume that its snapshot is named after. */
  pairs: readonly VolumePair[];
  /** The app that also gets the backup's release and secrets, and with `images` its images. */
  into?: { app: string; images: boolean };
}

/** Downloads a backup to a node, and reports that as a step. */
export async function downloadBackup(
  { peer }: { peer: PeerClients },
  { node, backup, pairs, into }: DownloadOptions,
  signal: AbortSignal,
  emit: EmitProgress,
): Promise<LoadedBackup> {
  const startedAt = Date.now();
  const step = { id: `load@${node}`, node, title: 'download the backup' };
  const emitStep = (state: 'RUNNING' | 'DONE' | 'FAILED', detail: string) =>
    emit({ step: { ...step, state, percent: -1, detail, elapsedMs: Date.now() - startedAt } });
  emitStep('RUNNING', '');
  try {
    const report = (detail: string) => emitStep('RUNNING', detail);
    const request = {
      app: backup.app,
      id: backup.id,
      volumes: pairs.map(({ source }) => source),
      targets: Object.fromEntries(pairs.map(({ source, target }) => [source, target])),
      whole: into !== undefined,
      images: into?.images ?? false,
      into: into?.app ?? '',
    };
    const loaded = await remoteBackups(peer(node)).load(request, { signal, report });
    emitStep('DONE', '');
    return loaded;
  } catch (thrown) {
    emitStep('FAILED', asCoveyError(thrown).message);
    throw thrown;
  }
}

/** Adds the contents of a backup to what nodes report, so that a dry run can plan with them. */
export function withBackupContents(
  peer: PeerClients,
  contents: Record<'snapshots' | 'images', readonly string[]>,
): PeerClients {
  return (node) => ({
    ...peer(node),
    Snapshots: async (request, options) => {
      const { snapshots = [], images = [], ...reply } = await peer(node).Snapshots(request, options);
      return {
        ...reply,
        snapshots: [...new Set([...snapshots, ...contents.snapshots])],
        images: [...new Set([...images, ...contents.images])],
      };
    },
  });
}

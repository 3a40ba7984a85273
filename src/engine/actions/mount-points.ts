import { posix } from 'node:path';
import { unescapeText } from '../../app/definition/model-text.ts';
import { mountTargetOf } from '../../app/settings/data/draft.ts';
import { subpathOf } from '../../app/settings/data/mount-paths.ts';
import { summaryOf } from '../../app/settings/summary.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import { createDirectoryInside } from './filled-volumes.ts';

/**
 * Creates the directories at which a pinned release with settings mounts volumes inside read-only
 * parts of itself. Docker cannot create them there, and an upload leaves out data directories.
 */
export async function createMountPoints(releaseDir: string): Promise<void> {
  const model = await readPinnedModel(releaseDir);
  if (model === undefined || summaryOf(model) === undefined) return;
  for (const service of Object.values(model.services)) {
    const mounts = service.volumes ?? [];
    for (const outer of mounts.filter(({ type, read_only: readOnly }) => type === 'bind' && readOnly)) {
      for (const inner of mounts.filter(({ type }) => type !== 'bind')) {
        const subpath = subpathOf(mountTargetOf(outer), mountTargetOf(inner));
        const path = subpath && subpathOf(releaseDir, posix.join(unescapeText(outer.source ?? ''), subpath));
        if (path) await createDirectoryInside(releaseDir, path);
      }
    }
  }
}

import { mkdir, stat, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import type { ProjectModel, ProjectMount } from '../../app/compose/model.ts';
import { unescapeText } from '../../app/definition/model-text.ts';
import { mountTargetOf } from '../../app/settings/data/draft.ts';
import { subpathOf } from '../../app/settings/data/mount-paths.ts';
import { openDirectory } from '../../lib/file-copy/directory.ts';
import { pathNames, toByteString } from '../../lib/file-copy/entries.ts';
import { hasCode, ifExists } from '../../lib/files.ts';
import { parseVolumePart } from '../../lib/volume-parts.ts';
import { ignoreAbsent } from './changes.ts';

/** Creates the mount points inside the parts of volumes that a service mounts read-only. Docker cannot. */
export async function createMountPointsInVolumes(
  model: ProjectModel | undefined,
  volumePath: (volume: string) => string,
): Promise<void> {
  const partOf = ({ type, source }: ProjectMount) =>
    parseVolumePart((type === 'volume' && model?.volumes?.[source ?? '']?.name) || '');
  async function isFile(mount: ProjectMount): Promise<boolean> {
    const { volume, part } = partOf(mount);
    if (part === '' && mount.type !== 'bind') return false;
    const source = part === '' ? unescapeText(mount.source ?? '') : posix.join(volumePath(volume), part);
    // covey's own files in memory may not exist yet.
    return (await ifExists(stat(source)))?.isFile() ?? mount.bind?.create_host_path === false;
  }
  for (const { volumes: mounts } of Object.values(model?.services ?? {}))
    for (const outer of (mounts ?? []).filter((each) => each.read_only && partOf(each).part !== ''))
      for (const inner of mounts ?? []) {
        const subpath = subpathOf(mountTargetOf(outer), mountTargetOf(inner));
        const { volume, part } = partOf(outer);
        if (subpath === undefined) continue;
        await createInside(volumePath(volume), `${part}/${subpath}`, await isFile(inner)).catch(ignoreAbsent);
      }
}

/** Creates a missing file or directory with its parents, and follows no link. */
async function createInside(root: string, path: string, isFile: boolean): Promise<void> {
  const names = pathNames(toByteString(path));
  await using stack = new AsyncDisposableStack();
  let directory = stack.use(await openDirectory(Buffer.from(root)));
  for (const [index, name] of names.entries()) {
    const isLast = index === names.length - 1;
    const child = directory.pathOf(name);
    await (isLast && isFile ? writeFile(child, '', { flag: 'wx' }) : mkdir(child, 0o755)).catch((thrown) => {
      if (!hasCode(thrown, 'EEXIST')) throw thrown;
    });
    if (!isLast) directory = stack.use(await openDirectory(child));
  }
}

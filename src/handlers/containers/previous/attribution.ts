import { basename } from 'node:path';
import type { AppRecord } from '../../../app/record.ts';
import type { Container } from '../../../docker/engine.ts';
import { appOfReleaseName } from '../../../lib/release-names.ts';

/** This node's knowledge of the operation that removes containers. */
export interface RemovingOperation {
  id: string;
  /** The app's record when this node ran its first step of the operation. */
  record: Pick<AppRecord, 'deploy_id' | 'previous_deploy_id'> | undefined;
  /**
   * The release directory that the operation starts, and since when, in Unix milliseconds. The time
   * is unknown if the peer has restarted since.
   */
  launch?: { dir: string; at?: number };
}

/** Returns the deploy ID in the name of a release directory. */
function releaseIdOf(dir: string): string {
  const name = basename(dir);
  return name.slice((appOfReleaseName(name)?.length ?? -1) + 1);
}

/**
 * Returns the release to which a container's log belongs, or undefined if it is not to be saved. The
 * container's directory is not enough: compose keeps an unchanged container across releases.
 */
export function attributeContainer(
  { workingDir, startedAt }: Pick<Container, 'workingDir' | 'startedAt'>,
  operation: RemovingOperation | undefined,
  undoes: boolean,
): { release: string; failed: boolean } | undefined {
  if (startedAt.getTime() === 0) return undefined;
  const created = releaseIdOf(workingDir);
  if (operation === undefined) return { release: created, failed: false };
  const { id, record, launch } = operation;
  if (undoes && launch) {
    const launched = releaseIdOf(launch.dir);
    const isNew = workingDir === launch.dir && launched !== record?.deploy_id;
    if (isNew || startedAt.getTime() >= (launch.at ?? Number.POSITIVE_INFINITY))
      return { release: launched, failed: true };
  }
  if (created === id) return undefined;
  const replaced = record?.deploy_id === id ? record.previous_deploy_id : record?.deploy_id;
  return { release: replaced ?? created, failed: false };
}

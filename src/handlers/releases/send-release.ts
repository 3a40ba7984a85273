import { basename, join } from 'node:path';
import type { ReleaseRequest__Output } from '../../generated/covey/v1/ReleaseRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

export interface ReleaseDeps {
  /** Returns the full paths of an app's release directories on this node. */
  deployments(app: string): Promise<string[]>;
  /**
   * Returns the full paths of an app's archived releases, which contain only a `.git` directory.
   */
  putAway(app: string): Promise<string[]>;
  /** Streams a release's `.git` as an archive, and fails if the archive is incomplete. */
  pack(dir: string, signal: AbortSignal): AsyncIterable<Uint8Array>;
}

/**
 * Returns the path of the requested release directory. The name is only compared with existing
 * directories and never used to build a path. Errors: `not-found`.
 */
export async function findReleaseDirectory(
  { deployments, putAway }: Pick<ReleaseDeps, 'deployments' | 'putAway'>,
  { app, folder }: Pick<ReleaseRequest__Output, 'app' | 'folder'>,
): Promise<string> {
  const directories = app === '' ? [] : [...(await deployments(app)), ...(await putAway(app))];
  const dir = directories.find((each) => basename(each) === folder);
  if (dir !== undefined) return dir;
  throw new CoveyError('not-found', `This node has no release ${JSON.stringify(folder)} of ${app}.`);
}

/**
 * Handles the Peer call `Release`, which sends a release to a node that has no certificates.
 */
export function releaseHandler(deps: ReleaseDeps): RpcHandlers['Peer']['Release'] {
  return async function* (request, { signal }) {
    const dir = await findReleaseDirectory(deps, request);
    let total = 0;
    for await (const data of deps.pack(join(dir, '.git'), signal)) {
      total += data.length;
      yield { data };
    }
    yield { total };
  };
}

import { basename, join } from 'node:path';
import type { ReleaseRequest__Output } from '../../generated/covey/v1/ReleaseRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Handlers } from '../../rpc/handler.ts';

export interface ReleaseDeps {
  /** Full paths of an app's deployments on this node. */
  deployments(app: string): Promise<string[]>;
  /** The same of what is put away of earlier ones: folders with a `.git` and nothing else. */
  putAway(app: string): Promise<string[]>;
  /** A folder's content as an archive; fails where that is not whole. */
  pack(dir: string, signal: AbortSignal): AsyncIterable<Uint8Array>;
}

/** A name is only ever compared with what is there: no path is made of it. Errors: `not-found`. */
export async function folderOf(
  { deployments, putAway }: Pick<ReleaseDeps, 'deployments' | 'putAway'>,
  { app, folder, gitOnly }: Pick<ReleaseRequest__Output, 'app' | 'folder' | 'gitOnly'>,
): Promise<string> {
  const there = app === '' ? [] : await deployments(app);
  if (app !== '' && gitOnly) there.push(...(await putAway(app)));
  const dir = there.find((each) => basename(each) === folder);
  if (dir !== undefined) return dir;
  throw new CoveyError('not-found', `This node has no release ${JSON.stringify(folder)} of ${app}.`);
}

/** Gives a release to another node, which is of version 0.1.0, or has no certificates. */
export function release(deps: ReleaseDeps): Handlers['Peer']['Release'] {
  return async function* (request, { signal }) {
    const dir = await folderOf(deps, request);
    let total = 0;
    for await (const data of deps.pack(request.gitOnly ? join(dir, '.git') : dir, signal)) {
      total += data.length;
      yield { data };
    }
    yield { total };
  };
}

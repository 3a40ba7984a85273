import { CoveyError } from '../../lib/errors.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import type { CliSession } from '../session.ts';

const isTitle = (typed: string): boolean => !typed.includes('@');

/**
 * Replaces each name from `covey snapshot create --name` with the full names of its snapshots.
 * @throws CoveyError `not-found`, or `conflict` if snapshots of several times have the name
 */
export async function expandSnapshotTitles(
  { connection, signal }: CliSession,
  app: string,
  typed: readonly string[] = [],
): Promise<string[]> {
  if (app === '' || !typed.some(isTitle)) return [...typed];
  const { snapshots } = await connection.call(clusterMethods.Snapshots, { app }, { signal });
  const hint = `Run \`covey snapshot list ${shellQuote(app)}\` to list the snapshots with their full names.`;
  return typed.flatMap((each) => {
    if (!isTitle(each)) return each;
    const own = snapshots.filter(({ title }) => title !== '' && title === each);
    const names = new Set(own.map(({ name }) => name));
    if (names.size === 0)
      throw new CoveyError('not-found', `${app} has no snapshot named ${each}.`, { hint });
    // A node may have been down while the name was removed and given again.
    if (names.size > new Set(own.map(({ volume }) => volume)).size)
      throw new CoveyError('conflict', `${app} has snapshots of several times that are named ${each}.`, {
        hint,
      });
    return [...names];
  });
}

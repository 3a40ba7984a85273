import { missingRows, rowsInSnapshots } from '../../e2e/fleet.ts';
import { must } from '../../e2e/support.ts';
import type { LabApp } from './apps.ts';

const STORE = '/var/lib/buttervolume';

/** Recovers the database on a writable copy of a snapshot, as the failover guide describes. */
const DUMP = `copy=${STORE}/rescue-$1
[ ! -e "$copy" ] || btrfs subvolume delete "$copy" >&2
btrfs subvolume snapshot "${STORE}/snapshots/$2" "$copy" >&2
trap 'btrfs subvolume delete "$copy" >&2' EXIT
docker run --rm --network none --volume "$copy:/data" --entrypoint sh "$3" -ec "$4"`;

/**
 * Returns those of the rows that no snapshot on the nodes contains. For a database, it searches only
 * the safety snapshots, newest first, and throws if the database does not start on one.
 */
export async function rowsInNoSnapshot(
  { name, dump }: LabApp,
  rows: readonly string[],
  nodes: readonly string[],
): Promise<string[]> {
  if (rows.length === 0) return [];
  if (dump === undefined) return missingRows(rows, await rowsInSnapshots(name, nodes));
  const snapshotsOn = async (node: string) =>
    (await must(node, 'ls', `${STORE}/snapshots`))
      .split('\n')
      .filter((snapshot) => snapshot.startsWith(`${name}_data@`) && snapshot.includes('+'))
      .map((snapshot) => ({ node, snapshot }));
  const snapshots = (await Promise.all(nodes.map(snapshotsOn))).flat();
  let remaining = [...rows];
  for (const { node, snapshot } of snapshots.toSorted((a, b) => (a.snapshot < b.snapshot ? 1 : -1))) {
    const stored = await must(node, 'sh', '-ec', DUMP, 'sh', name, snapshot, dump.image, dump.script);
    remaining = missingRows(remaining, stored);
    if (remaining.length === 0) break;
  }
  return remaining;
}

import type { Tenant } from '../../../access/people.ts';
import { referencedVolumes } from '../../../app/claims.ts';
import { snapshottedVolumes } from '../../../app/definition/schedules.ts';
import { projectOf } from '../../../app/identity.ts';
import { FORMER_OWNER_PREFIX } from '../../../app/keys.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { type AppRecords, type ExistingRecord, loadRecords } from '../../../cluster/records.ts';
import type { DeleteSnapshotsRequest__Output as DeleteSnapshotsRequest } from '../../../generated/covey/v1/DeleteSnapshotsRequest.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { CallContext } from '../../../rpc/handler.ts';
import { assertSnapshotName, assertVolumeName, bySnapshotDate } from '../../../volumes/snapshot-name.ts';
import { titleOf } from '../../../volumes/titled-snapshots.ts';
import { querySnapshotsOnNodes, type SnapshotRow, snapshotRowsOf } from '../snapshots.ts';

/** One node's copy of a snapshot. `app` is undefined if its volume belongs to no existing app. */
export type SelectedSnapshot = SnapshotRow & { app: ExistingRecord | undefined };

interface SnapshotSelection {
  /** Oldest first. */
  snapshots: SelectedSnapshot[];
  /** The nodes that could not be queried. */
  failures: { node: string; message: string }[];
}

type SelectionDeps = Pick<ClusterContext, 'kv' | 'members' | 'peer' | 'timeouts'>;

/**
 * Finds the snapshots that a request names on all nodes. With `all`, these are the ones that no
 * retention pattern covers, and with `history` the others.
 * A tenant finds only those of its own apps, including destroyed ones.
 * @throws CoveyError `invalid`; `not-found` if a named snapshot is on no reachable node
 */
export async function selectSnapshotsToDelete(
  deps: SelectionDeps,
  request: DeleteSnapshotsRequest,
  { signal, caller: { tenant } }: CallContext,
): Promise<SnapshotSelection> {
  assertValidRequest(request);
  const { app, all, history } = request;
  const records = await loadRecords(deps.kv, signal);
  const record = records.readable.find(({ name }) => name === app)?.record;
  const project = projectOf(app);
  const named = [...request.volumes, ...request.snapshots.map((name) => assertSnapshotName(name).volume)];
  const query = { project, volumes: app === '' ? named : record ? snapshottedVolumes(record) : [] };
  const members = (await deps.members()).filter(({ state }) => state !== 'left');
  const { replies, failures } = await querySnapshotsOnNodes(deps, members, query, signal);

  const visible: SelectedSnapshot[] = [];
  for (const [volume, rows] of Map.groupBy(replies.flatMap(snapshotRowsOf), (row) => row.parsed.volume)) {
    const owner = appOfVolume(records, volume, app);
    // Another app may have the same project as a destroyed one, or a volume with its prefix.
    if (app !== '' && owner !== undefined && owner.name !== app) continue;
    if (tenant && !(await isTenantsVolume(deps, { records, volume, owner, tenant }, signal))) continue;
    visible.push(...rows.map((row) => ({ ...row, app: owner })));
  }
  const isNamed = (full: string, typed: string) =>
    full === typed || (app !== '' && full === `${project}_${typed}`);
  const isSelected = ({ parsed, app: owner }: SelectedSnapshot) => {
    const { name, volume, kind } = parsed;
    if (request.snapshots.length > 0) return request.snapshots.some((typed) => isNamed(name, typed));
    if (request.volumes.length > 0 && !request.volumes.some((typed) => isNamed(volume, typed))) return false;
    const isInUse = owner && snapshottedVolumes(owner.record).includes(volume);
    // A user who has named a snapshot deletes it by that name.
    if (isInUse && titleOf(parsed)) return false;
    const neverExpires = kind === 'aside' || !isInUse;
    return neverExpires ? all : history;
  };
  const snapshots = visible
    .filter(isSelected)
    .sort((a, b) => bySnapshotDate(a.parsed, b.parsed) || (a.node < b.node ? -1 : 1));

  const missing = request.snapshots.find(
    (typed) => !snapshots.some(({ parsed }) => isNamed(parsed.name, typed)),
  );
  // Snapshots of the history may expire while the user confirms their deletion.
  if (missing !== undefined && !history)
    throw notFoundError(`snapshot ${missing}${app && ` of ${app}`}`, failures);
  const isOwnApp = record !== undefined && (!tenant || record.owner === tenant.name);
  if (visible.length === 0 && !isOwnApp)
    throw notFoundError(`snapshot of ${app || `volume ${request.volumes.join(' or ')}`}`, failures);
  assertNoUnreadableOwner(records, snapshots);
  return { snapshots, failures };
}

/** Returns whether a volume has a name that Compose generates for the app. */
export const isInProjectOf = (app: string, volume: string): boolean =>
  volume.startsWith(`${projectOf(app)}_`);

function assertValidRequest({ app, snapshots, all, history, volumes }: DeleteSnapshotsRequest): void {
  volumes.forEach(assertVolumeName);
  const isValid =
    all || (history && snapshots.length === 0)
      ? snapshots.length === 0 && (app !== '' || volumes.length > 0)
      : snapshots.length > 0 && volumes.length === 0;
  if (isValid) return;
  throw new CoveyError('invalid', 'The snapshots to delete are not specified, or in more than one way.', {
    hint: 'Name the snapshots, or use `--all` or `--history` with an app or with `--volume`.',
  });
}

/** Returns the app that uses a volume, or else the one with its project. `preferred` wins among users. */
function appOfVolume(
  { readable }: AppRecords,
  volume: string,
  preferred: string,
): ExistingRecord | undefined {
  const users = readable.filter(({ record }) => snapshottedVolumes(record).includes(volume));
  return (
    users.find(({ name }) => name === preferred) ??
    users[0] ??
    readable.find(({ record }) => referencedVolumes(record).includes(volume)) ??
    readable.find(({ name }) => isInProjectOf(name, volume))
  );
}

async function isTenantsVolume(
  { kv }: SelectionDeps,
  found: { records: AppRecords; volume: string; owner: ExistingRecord | undefined; tenant: Tenant },
  signal: AbortSignal,
): Promise<boolean> {
  const { records, volume, owner, tenant } = found;
  if (owner) return owner.record.owner === tenant.name;
  const [, project] = /^([a-z0-9]+)_/.exec(volume) ?? [];
  if (project === undefined || records.unreadable.some(({ name }) => projectOf(name) === project))
    return false;
  return (
    (await kv.get(`${FORMER_OWNER_PREFIX}${project}`, { signal, consistent: true }))?.value === tenant.name
  );
}

/** The volumes of an app with an unreadable record would be mistaken for those of a destroyed app. */
function assertNoUnreadableOwner({ unreadable }: AppRecords, snapshots: readonly SelectedSnapshot[]): void {
  const broken = unreadable.find(({ name }) =>
    snapshots.some(({ parsed }) => isInProjectOf(name, parsed.volume)),
  );
  if (broken === undefined) return;
  throw new CoveyError(
    'refused',
    `Cannot check which snapshots ${broken.name} needs: its record cannot be read.`,
    {
      hint: `Correct the key \`app/${broken.name}\` in Consul.`,
    },
  );
}

function notFoundError(description: string, failures: SnapshotSelection['failures']): CoveyError {
  const nodes = failures.map(({ node }) => node).join(', ');
  return new CoveyError('not-found', `There is no ${description}.`, {
    hint: nodes
      ? `These nodes could not be queried: ${nodes}. Run the command again when they are reachable.`
      : "Run `covey snapshot list APP` to list an app's snapshots. For a destroyed app, use the full name that it had.",
  });
}

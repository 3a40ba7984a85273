import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';
import { appNodesOf } from './definition/balanced.ts';
import { projectOf } from './identity.ts';
import type { AppRecord, NamedRecord } from './record.ts';

export interface NameConflict {
  kind: 'volume' | 'container' | 'network';
  value: string;
  other: NamedRecord;
}

/**
 * Returns the names outside the app's compose project that another app already uses. Volume names
 * are compared across the cluster, because data moves between nodes. Container and network names
 * are compared only if the apps share a node. Old records list fewer names, but every name that
 * compose generates starts with the project.
 * @param before the app's current record
 */
export function findNameConflicts(
  app: NamedRecord,
  others: readonly NamedRecord[],
  before?: AppRecord,
): NameConflict[] {
  return others.flatMap((other) => [
    ...volumeConflicts(app, other, before),
    ...(shareNode(app, other) ? containerAndNetworkConflicts(app, other, before) : []),
  ]);
}

/**
 * Returns the names of other apps that start with the project of a new app, which would own them
 * from then on. All nodes count, because a move or a failover may bring the apps together.
 */
export function findNamesUnderProject(app: NamedRecord, others: readonly NamedRecord[]): NameConflict[] {
  return others.flatMap((other) => {
    const { record } = other;
    // A restored app may get back a volume that another app reads.
    const read = externalOf(record, 'read').filter((name) => !ownedVolumes(app).includes(name));
    const conflicts = (kind: NameConflict['kind'], names: readonly string[]): NameConflict[] =>
      names.filter((name) => isGeneratedFor(app, name)).map((value) => ({ kind, value, other }));
    return [
      ...conflicts('volume', [...writtenVolumes(record), ...read]),
      ...conflicts('container', Object.values(record.ct)),
      ...conflicts('network', record.outside?.networks ?? []),
    ];
  });
}

/**
 * Whether the deployed app already uses the network or volume. Docker allows such sharing even if
 * the app does not declare it.
 */
function sharesAlready(before: AppRecord | undefined, name: string): boolean {
  if (!before?.outside) return before !== undefined;
  return before.outside.networks.includes(name) || externalOf(before, 'alone', 'shared').includes(name);
}

/** Returns the names that the app claims exclusively and that do not start with its project. */
export function customNames(project: string, record: Pick<AppRecord, 'volumes' | 'ct' | 'outside'>) {
  const isCustom = (name: string) => !hasProjectPrefix(project, name);
  return {
    volumes: [...ownedVolumes({ record }).filter(isCustom), ...externalOf(record, 'alone')],
    containers: Object.values(record.ct).filter(isCustom),
  };
}

/** Returns the volumes that the app owns, writes to or reads. */
export function referencedVolumes(record: AppRecord): string[] {
  return [...writtenVolumes(record), ...externalOf(record, 'read')];
}

/**
 * Returns the app without the volumes that another app owns or writes to. Removing the app must not
 * delete those.
 */
export function withoutOthersVolumes<T extends NamedRecord>(app: T, others: readonly NamedRecord[]): T {
  // An app that only reads a volume does not prevent it from moving with its owner.
  const theirs = others.flatMap(({ record }) => writtenVolumes(record));
  const volumes = app.record.volumes.filter((volume) => !theirs.includes(volume));
  return { ...app, record: { ...app.record, volumes } };
}

/**
 * Returns the other apps as seen from a node that an app leaves. An app with a different master
 * writes to its external volumes elsewhere, so those volumes are omitted.
 */
export function otherAppsOn<T extends NamedRecord>(node: string, others: readonly T[]): T[] {
  return others.map((other) => {
    const { master, outside } = other.record;
    if (master === node || !outside) return other;
    return { ...other, record: { ...other.record, outside: { ...outside, external: [] } } };
  });
}

/** Maps each volume to the apps that own it, or that write to it on this node. */
export function volumeWritersOn(
  node: string,
  apps: readonly NamedRecord[],
): ReadonlyMap<string, readonly string[]> {
  const writers = new Map<string, string[]>();
  for (const { name, record } of otherAppsOn(node, apps))
    for (const volume of writtenVolumes(record)) writers.set(volume, [...(writers.get(volume) ?? []), name]);
  return writers;
}

/**
 * Returns the volumes of other apps that could be mistaken for this app's, either because its
 * records name them or because Docker may attribute them to its project.
 */
export function protectedVolumes(
  records: readonly (AppRecord | undefined)[],
  others: readonly NamedRecord[],
): string[] {
  const named = records.flatMap((record) => (record ? referencedVolumes(record) : []));
  const theirs = others.flatMap((other) =>
    writtenVolumes(other.record).filter((volume) => named.includes(volume) || !isGeneratedFor(other, volume)),
  );
  return [...new Set(theirs)];
}

/** Returns the volumes that the app owns or writes to. */
export function writtenVolumes(record: AppRecord): string[] {
  return [...ownedVolumes({ record }), ...externalOf(record, 'alone', 'shared')];
}

type Use = NonNullable<AppRecord['outside']>['external'][number]['use'];

/** Returns the full names of the external volumes that the app uses in one of the given ways. */
function externalOf({ outside }: Pick<AppRecord, 'outside'>, ...uses: Use[]): string[] {
  return (outside?.external ?? []).flatMap(({ name, use }) => (uses.includes(use) ? [name] : []));
}

/**
 * Returns the volumes that are external in any of the app's records. They are not removed with the
 * app, even if compose once created them for it and Docker attributes them to its project.
 */
export function externalVolumes(...records: (AppRecord | undefined)[]): string[] {
  return [...new Set(records.flatMap((each) => (each ? externalOf(each, 'alone', 'shared', 'read') : [])))];
}

/**
 * Warns about host directories that another app also writes to. This may be intended, and covey
 * does not manage those directories.
 */
export function sharedDirectoryWarnings(app: NamedRecord, others: readonly NamedRecord[]): Problem[] {
  const directories = app.record.outside?.folders ?? [];
  return others
    .filter((other) => shareNode(app, other))
    .flatMap((other) =>
      (other.record.outside?.folders ?? [])
        .filter((directory) => directories.includes(directory))
        .map((directory) =>
          createWarning('directory-shared', {
            node: app.record.master,
            subject: directory,
            message: `${other.name} also writes to directory ${directory} on ${app.record.master}.`,
          }),
        ),
    );
}

function volumeConflicts(
  app: NamedRecord,
  other: NamedRecord,
  before: AppRecord | undefined,
): NameConflict[] {
  const [mine, theirs] = [ownedVolumes(app), ownedVolumes(other)];
  const isTheirs = (name: string) => theirs.includes(name) || isGeneratedFor(other, name);
  const written = externalOf(other.record, 'alone', 'shared');
  const alone = externalOf(other.record, 'alone').filter((name) => !sharesAlready(before, name));
  // A volume that is on another node cannot be mounted.
  const isElsewhere = app.record.master !== other.record.master;
  const clashing = [
    ...mine.filter((name) => isTheirs(name) || written.includes(name)),
    ...externalOf(app.record, 'alone').filter((name) => isTheirs(name) || alone.includes(name)),
    ...externalOf(app.record, 'shared').filter(isTheirs),
    ...externalOf(app.record, 'read').filter((name) => isTheirs(name) && isElsewhere),
  ];
  return clashing.map((value) => ({ kind: 'volume', value, other }));
}

function containerAndNetworkConflicts(
  app: NamedRecord,
  other: NamedRecord,
  before: AppRecord | undefined,
): NameConflict[] {
  const theirs = new Set(Object.values(other.record.ct));
  const networks = other.record.outside?.networks ?? [];
  const requested = (app.record.outside?.networks ?? []).filter((name) => !sharesAlready(before, name));
  const conflicts = (
    kind: NameConflict['kind'],
    names: readonly string[],
    has: (name: string) => boolean,
  ): NameConflict[] =>
    names.filter((name) => has(name) || isGeneratedFor(other, name)).map((value) => ({ kind, value, other }));
  return [
    ...conflicts('container', Object.values(app.record.ct), (name) => theirs.has(name)),
    ...conflicts('network', requested, (name) => networks.includes(name)),
  ];
}

/** Returns the volumes that the app owns, including those that are not replicated. */
export function ownedVolumes({ record }: { record: Pick<AppRecord, 'volumes' | 'outside'> }): string[] {
  return [...record.volumes, ...(record.outside?.volumes ?? [])];
}

function isGeneratedFor({ name }: NamedRecord, value: string): boolean {
  return hasProjectPrefix(projectOf(name), value);
}

/** Whether the name has the form that compose generates: `project_data` or `project-web-1`. */
export function hasProjectPrefix(project: string, value: string): boolean {
  return project !== '' && (value.startsWith(`${project}_`) || value.startsWith(`${project}-`));
}

function shareNode(app: NamedRecord, other: NamedRecord): boolean {
  return appNodesOf(app.record).some((node) => appNodesOf(other.record).includes(node));
}

/** The operation for which an app's claims are checked. */
export interface ClaimContext {
  before: AppRecord | undefined;
  /** True if the app starts from its replicas because its master is lost. */
  fromReplicas?: boolean;
  isRollback?: boolean;
  /** The volume keys and host paths that the user allows the app to share with other apps. */
  sharedStorage?: readonly string[] | 'any' | undefined;
  /** The IP addresses of file servers, by their names. */
  serverAddresses?: ReadonlyMap<string, readonly string[]> | undefined;
}

/** Why an operation cannot proceed for two apps that have the same volume, and how to fix it. */
export interface MoveObstacle {
  what: string;
  cure: string;
}

/**
 * Whether the app already had this claim on another app's volume, so that the conflict is not new.
 * The app may turn its own volume into an external one, which resolves the conflict. Only a
 * rollback may turn it back. Old records list only replicated volumes.
 */
export function isExistingClaim(
  { record }: NamedRecord,
  { before, isRollback }: ClaimContext,
  volume: string,
): boolean {
  if (before === undefined) return false;
  if (record.volumes.includes(volume))
    return (isRollback ? writtenVolumes(before) : before.volumes).includes(volume);
  const isRead = record.outside?.external.some(({ name, use }) => name === volume && use === 'read');
  return !isRead && (!before.outside || writtenVolumes(before).includes(volume));
}

/**
 * Returns the app's volumes that another app writes to on the same node. Neither app may replace
 * their data.
 * @param observed the owners according to Docker, because old records do not list external volumes
 */
export function jointlyWrittenVolumes(
  { old, record }: { old: AppRecord | undefined; record: AppRecord },
  others: readonly NamedRecord[],
  observed: readonly { kind: string; value: string; project: string }[] = [],
): string[] {
  const here = others.filter((other) => other.record.master === record.master);
  const isApp = (project: string) => others.some(({ name }) => projectOf(name) === project);
  const found = observed.filter(({ kind, project }) => kind === 'volume' && isApp(project));
  return [...new Set([...protectedVolumes([old, record], here), ...found.map(({ value }) => value)])];
}

/**
 * Returns the other apps that replicate a volume of this app. A failover of each would replace that
 * volume.
 */
export function volumeCoOwners(app: string, all: readonly NamedRecord[]): string[] {
  const volumes = all.find(({ name }) => name === app)?.record.volumes ?? [];
  return all
    .filter(({ name, record }) => name !== app && record.volumes.some((volume) => volumes.includes(volume)))
    .map(({ name }) => name);
}

/**
 * Returns why a move would separate the two apps or give one the other's data. Returns undefined if
 * the move is safe.
 */
export function findMoveObstacle(
  app: NamedRecord,
  other: NamedRecord,
  volume: string,
  { before, fromReplicas }: ClaimContext,
): MoveObstacle | undefined {
  const { master } = app.record;
  if (before === undefined || before.master === master) return undefined;
  const theirs = `volume ${volume} also belongs to ${other.name}`;
  if (!fromReplicas) {
    const owner = app.record.volumes.includes(volume) ? app.name : other.name;
    return {
      what: `${theirs}, and a move would separate the two apps`,
      cure: `Rename the volume in one of the two compose files, deploy that app on its current node, and then move. If the volume is replicated, first copy it to the new name with \`covey volume clone ${owner} --volume ${volume} --to NAME\`.`,
    };
  }
  const isOnSameNode = other.record.master === master;
  if (!ownedVolumes(app).includes(volume)) {
    if (isOnSameNode) return undefined;
    return {
      what: `${theirs} and is not on ${master}`,
      cure: `Move or fail over ${other.name} to ${master} first, which brings the volume there.`,
    };
  }
  if (isOnSameNode) {
    return {
      what: `${theirs}, which already uses it on ${master}`,
      cure: `To use the data that ${other.name} has there, declare the volume with \`external: true\` and add \`x-covey: { shared: [KEY] }\` in the compose file of ${app.name}. Then push that change, and fail over again with \`--from-replica\`. Otherwise, bring ${before.master} back online.`,
    };
  }
  // Both apps used the same volume on the lost node, so a replica from either app has its data.
  if (other.record.master === before.master || other.record.slave !== master) return undefined;
  return {
    what: `${theirs} on ${other.record.master}, and ${master} has replicas from both apps`,
    cure: `Bring ${before.master} back online, or deploy ${other.name} with a different replica and a different name for its volume.`,
  };
}

export function sharedVolumeWarning(
  app: NamedRecord,
  { value, other }: NameConflict,
  { before }: ClaimContext,
): Problem[] {
  const isShared = [app, other].some(({ record }) =>
    record.outside?.external.some(({ name, use }) => name === value && use === 'shared'),
  );
  if (isShared) return [];
  const owners = [app, other].filter((each) => ownedVolumes(each).includes(value));
  const user = [app, other].find((each) => !owners.includes(each));
  const appToChange = user?.name ?? `either ${app.name} or ${other.name}`;
  // The other app would find the volume already in use on the new master.
  const isOtherLeftBehind =
    before?.master !== app.record.master && before?.master === other.record.master && !user;
  const next = isOtherLeftBehind
    ? ` ${other.name} needs this change before it can fail over to ${app.record.master} too.`
    : '';
  const isHere = other.record.master === app.record.master;
  const undoNote = isHere ? ', and no undo or rollback changes its data' : '';
  return [
    createWarning('volume-shared', {
      volume: value,
      subject: other.name,
      message: `Volume ${value} also belongs to ${other.name}. While both apps have it, neither can move${undoNote}.`,
      fix: `In the compose file of ${appToChange}, declare the volume with \`external: true\` and add \`x-covey: { shared: [KEY] }\`.${next}`,
    }),
  ];
}

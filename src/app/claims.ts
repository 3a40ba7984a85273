import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';
import { furtherNodes } from './definition/balanced.ts';
import { projectOf } from './identity.ts';
import type { AppRecord } from './record.ts';

interface App {
  name: string;
  record: AppRecord;
}

export interface Taken {
  kind: 'volume' | 'container' | 'network';
  value: string;
  other: App;
}

/**
 * What an app wants outside of its project and another one has. Volumes count in the whole cluster,
 * since data moves; containers and networks where both apps run. Old records say less, but names
 * that compose made begin with the project.
 * @param before the app's record of now
 */
export function takenNames(app: App, others: readonly App[], before?: AppRecord): Taken[] {
  return others.flatMap((other) => [
    ...volumesTaken(app, other, before),
    ...(areTogether(app, other) ? placesTaken(app, other, before) : []),
  ]);
}

/** Whether the app shares that network or volume by now, as Docker lets it, without saying so. */
function sharesAlready(before: AppRecord | undefined, name: string): boolean {
  if (!before?.outside) return before !== undefined;
  return before.outside.networks.includes(name) || externalOf(before, 'alone', 'shared').includes(name);
}

/** The names that the app wants for itself alone and that do not begin with its project. */
export function chosenNames(project: string, record: Pick<AppRecord, 'volumes' | 'ct' | 'outside'>) {
  const isChosen = (name: string) => !isOf(project, name);
  return {
    volumes: [...ownVolumes({ record }).filter(isChosen), ...externalOf(record, 'alone')],
    containers: Object.values(record.ct).filter(isChosen),
  };
}

/** Volumes that are the app's own, or that it uses. */
export function volumesNamed(record: AppRecord): string[] {
  return [...writtenVolumes(record), ...externalOf(record, 'read')];
}

/** The app without volumes that another one owns or writes to: ending it must not take them. */
export function sparingOthers<T extends App>(app: T, others: readonly App[]): T {
  // Who only reads a volume does not keep it from moving with its app.
  const theirs = others.flatMap(({ record }) => writtenVolumes(record));
  const volumes = app.record.volumes.filter((volume) => !theirs.includes(volume));
  return { ...app, record: { ...app.record, volumes } };
}

/** The others as they count on a node that an app leaves: who only writes does so elsewhere. */
export function othersOn<T extends App>(node: string, others: readonly T[]): T[] {
  return others.map((other) => {
    const { master, outside } = other.record;
    if (master === node || !outside) return other;
    return { ...other, record: { ...other.record, outside: { ...outside, external: [] } } };
  });
}

/** Volume -> the apps that have it as their own, or write to it on this node. */
export function writersOn(node: string, apps: readonly App[]): ReadonlyMap<string, readonly string[]> {
  const writers = new Map<string, string[]>();
  for (const { name, record } of othersOn(node, apps))
    for (const volume of writtenVolumes(record)) writers.set(volume, [...(writers.get(volume) ?? []), name]);
  return writers;
}

/** Volumes of others that an app may have too: it names them, or Docker has them as its own. */
export function sparedVolumes(records: readonly (AppRecord | undefined)[], others: readonly App[]): string[] {
  const named = records.flatMap((record) => (record ? volumesNamed(record) : []));
  const theirs = others.flatMap((other) =>
    writtenVolumes(other.record).filter((volume) => named.includes(volume) || !isMadeFor(other, volume)),
  );
  return [...new Set(theirs)];
}

/** Volumes that are the app's own, or that it writes to. */
export function writtenVolumes(record: AppRecord): string[] {
  return [...ownVolumes({ record }), ...externalOf(record, 'alone', 'shared')];
}

type Use = NonNullable<AppRecord['outside']>['external'][number]['use'];

/** Full names of the external volumes that an app uses so. */
function externalOf({ outside }: Pick<AppRecord, 'outside'>, ...uses: Use[]): string[] {
  return (outside?.external ?? []).flatMap(({ name, use }) => (uses.includes(use) ? [name] : []));
}

/**
 * Volumes that are outside of an app by one of its records. They stay when it goes, though compose
 * may have made them for it before, and Docker has them as its own.
 */
export function externalVolumes(...records: (AppRecord | undefined)[]): string[] {
  return [...new Set(records.flatMap((each) => (each ? externalOf(each, 'alone', 'shared', 'read') : [])))];
}

/** Folders of a machine that both apps write to. It may be meant: covey does not manage them. */
export function sharedFolders(app: App, others: readonly App[]): Problem[] {
  const folders = app.record.outside?.folders ?? [];
  return others
    .filter((other) => areTogether(app, other))
    .flatMap((other) =>
      (other.record.outside?.folders ?? [])
        .filter((folder) => folders.includes(folder))
        .map((folder) =>
          createWarning('directory-shared', {
            node: app.record.master,
            subject: folder,
            message: `${other.name} also writes to directory ${folder} on ${app.record.master}.`,
          }),
        ),
    );
}

function volumesTaken(app: App, other: App, before: AppRecord | undefined): Taken[] {
  const [mine, theirs] = [ownVolumes(app), ownVolumes(other)];
  const isTheirs = (name: string) => theirs.includes(name) || isMadeFor(other, name);
  const written = externalOf(other.record, 'alone', 'shared');
  const alone = externalOf(other.record, 'alone').filter((name) => !sharesAlready(before, name));
  // It could not be mounted there.
  const isElsewhere = app.record.master !== other.record.master;
  const clashing = [
    ...mine.filter((name) => isTheirs(name) || written.includes(name)),
    ...externalOf(app.record, 'alone').filter((name) => isTheirs(name) || alone.includes(name)),
    ...externalOf(app.record, 'shared').filter(isTheirs),
    ...externalOf(app.record, 'read').filter((name) => isTheirs(name) && isElsewhere),
  ];
  return clashing.map((value) => ({ kind: 'volume', value, other }));
}

function placesTaken(app: App, other: App, before: AppRecord | undefined): Taken[] {
  const theirs = new Set(Object.values(other.record.ct));
  const networks = other.record.outside?.networks ?? [];
  const wanted = (app.record.outside?.networks ?? []).filter((name) => !sharesAlready(before, name));
  const taken = (kind: Taken['kind'], names: readonly string[], has: (name: string) => boolean): Taken[] =>
    names.filter((name) => has(name) || isMadeFor(other, name)).map((value) => ({ kind, value, other }));
  return [
    ...taken('container', Object.values(app.record.ct), (name) => theirs.has(name)),
    ...taken('network', wanted, (name) => networks.includes(name)),
  ];
}

/** Also those that are not replicated. */
export function ownVolumes({ record }: { record: Pick<AppRecord, 'volumes' | 'outside'> }): string[] {
  return [...record.volumes, ...(record.outside?.volumes ?? [])];
}

function isMadeFor({ name }: App, value: string): boolean {
  return isOf(projectOf(name), value);
}

/** Compose calls it so where the compose file says nothing: `project_data`, `project-web-1`. */
function isOf(project: string, value: string): boolean {
  return project !== '' && (value.startsWith(`${project}_`) || value.startsWith(`${project}-`));
}

function nodesOf({ record }: App): string[] {
  return [record.master, ...furtherNodes(record)];
}

function areTogether(app: App, other: App): boolean {
  return nodesOf(app).some((node) => nodesOf(other).includes(node));
}

export interface Course {
  before: AppRecord | undefined;
  /** It goes on from replicas, since its master is lost. */
  isTakeover: boolean;
  isRollback?: boolean;
}

/** Why two apps with one volume can't go on so, and what to do. */
export interface Apart {
  what: string;
  cure: string;
}

/**
 * Whether an app has already what it wants of another one's volume. It may change its own volume to
 * an external one, which ends the pair, and back only by a rollback. Old records tell of replicated
 * volumes only.
 */
export function hasAlready({ record }: App, { before, isRollback }: Course, volume: string): boolean {
  if (before === undefined) return false;
  if (record.volumes.includes(volume))
    return (isRollback ? writtenVolumes(before) : before.volumes).includes(volume);
  const isRead = record.outside?.external.some(({ name, use }) => name === volume && use === 'read');
  return !isRead && (!before.outside || writtenVolumes(before).includes(volume));
}

/**
 * Volumes of an app that another one writes to on its node: neither may replace their data. `seen`
 * tells whose they are by Docker, since old records do not say what is external.
 */
export function volumesOfBoth(
  { old, record }: { old: AppRecord | undefined; record: AppRecord },
  others: readonly App[],
  seen: readonly { kind: string; value: string; project: string }[] = [],
): string[] {
  const here = others.filter((other) => other.record.master === record.master);
  const isApp = (project: string) => others.some(({ name }) => projectOf(name) === project);
  const found = seen.filter(({ kind, project }) => kind === 'volume' && isApp(project));
  return [...new Set([...sparedVolumes([old, record], here), ...found.map(({ value }) => value)])];
}

/** Other apps that replicate a volume of this one: two takeovers would both replace it. */
export function ownersToo(app: string, all: readonly App[]): string[] {
  const volumes = all.find(({ name }) => name === app)?.record.volumes ?? [];
  return all
    .filter(({ name, record }) => name !== app && record.volumes.some((volume) => volumes.includes(volume)))
    .map(({ name }) => name);
}

/** Why a move would part the two apps, or give one the other's data; undefined: it does not. */
export function whyApart(
  app: App,
  other: App,
  volume: string,
  { before, isTakeover }: Course,
): Apart | undefined {
  const { master } = app.record;
  if (before === undefined || before.master === master) return undefined;
  const theirs = `volume ${volume} also belongs to ${other.name}`;
  if (!isTakeover) {
    return {
      what: `${theirs}, and a move would separate the two apps`,
      cure: `Rename the volume in one of the two compose files, deploy that app on its current node, and then move. If the volume is replicated, first copy it to the new name with \`covey clone ${ownerOf(app, other, volume)} --volume ${volume} --to NAME\`.`,
    };
  }
  const isThere = other.record.master === master;
  if (!ownVolumes(app).includes(volume)) {
    if (isThere) return undefined;
    return {
      what: `${theirs} and is not on ${master}`,
      cure: `Move or fail over ${other.name} to ${master} first, which brings the volume there.`,
    };
  }
  if (isThere) {
    return {
      what: `${theirs}, which already uses it on ${master}`,
      cure: `To use the data that ${other.name} has there, ${howToEnd(app.name)}. Then push that change, and fail over again with \`--from-replica\`. Otherwise, bring ${before.master} back online.`,
    };
  }
  // Both left one volume on the lost node, so whichever sent a replica, it is of that one.
  if (other.record.master === before.master || other.record.slave !== master) return undefined;
  return {
    what: `${theirs} on ${other.record.master}, and ${master} has replicas from both apps`,
    cure: `Bring ${before.master} back online, or deploy ${other.name} with a different slave and a different name for its volume.`,
  };
}

export function pairWarning(app: App, { value, other }: Taken, { before }: Course): Problem[] {
  const isShared = [app, other].some(({ record }) =>
    record.outside?.external.some(({ name, use }) => name === value && use === 'shared'),
  );
  if (isShared) return [];
  const owners = [app, other].filter((each) => ownVolumes(each).includes(value));
  const user = [app, other].find((each) => !owners.includes(each));
  const whose = user?.name ?? `either ${app.name} or ${other.name}`;
  // It finds the volume taken there.
  const isLeft = before?.master !== app.record.master && before?.master === other.record.master && !user;
  const next = isLeft
    ? ` ${other.name} needs this change before it can fail over to ${app.record.master} too.`
    : '';
  const isHere = other.record.master === app.record.master;
  const stays = isHere ? ', and no undo or rollback changes its data' : '';
  return [
    createWarning('volume-shared', {
      volume: value,
      subject: other.name,
      message: `Volume ${value} also belongs to ${other.name}. While both apps have it, neither can move${stays}.`,
      fix: `In the compose file of ${whose}, declare the volume with \`external: true\` and add \`x-covey: { shared: [KEY] }\`.${next}`,
    }),
  ];
}

function howToEnd(whose: string): string {
  return `declare the volume with \`external: true\` and add \`x-covey: { shared: [KEY] }\` in the compose file of ${whose}`;
}

function ownerOf(app: App, other: App, volume: string): string {
  return app.record.volumes.includes(volume) ? app.name : other.name;
}

import type { ClaimContext } from '../../app/claims.ts';
import { projectOf } from '../../app/identity.ts';
import { appModelOf, userSettingsOf } from '../../app/model.ts';
import { externalVolumeLocation, locationsOverlap, type OutsideStorage } from '../../app/outside-storage.ts';
import type { AppRecord, NamedRecord } from '../../app/record.ts';
import type { AppSettings } from '../../app/settings/settings.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { createWarning } from '../../lib/warnings.ts';
import { type ServerAddresses, sharesMayOverlap } from './file-servers.ts';

/** `key` is the value for `--data` and `--share`. */
interface StorageClaim extends OutsideStorage {
  kind: 'storage' | 'external' | 'directory';
}

/**
 * Checks that the app does not start to write to storage that another app writes to, such as an NFS
 * export. All nodes count, because a path on a node may be a mounted share. Returns a warning for each
 * sharing that is allowed and not yet recorded. Its subject is the claim's key if it needed consent.
 * @throws CoveyError `conflict` if an app with settings has not requested the sharing
 */
export function checkSharedStorage(
  app: NamedRecord,
  others: readonly NamedRecord[],
  { before, isRollback, sharedStorage = [], serverAddresses }: ClaimContext,
): Problem[] {
  const shared = claimsOf(app.record)
    .filter((claim) => !isExisting(claim, before))
    // The names of volumes are checked too, and that check rejects a second exclusive writer.
    .filter((claim) => claim.kind !== 'external' || isDeclaredShared(claim, [app, ...others]))
    .flatMap((claim) => {
      const writers = others.filter((other) => writesTo(claim, other.record, app.record, serverAddresses));
      return writers.length === 0
        ? []
        : [{ ...claim, message: sharingText(claim, writers, serverAddresses) }];
    });
  const needsConsent = userSettingsOf(app.record) && !isRollback && sharedStorage !== 'any';
  // An older record does not list its storage, so the app may have written there all along.
  const mayBeOld = before !== undefined && unlocatedVolumesOf(before).length > 0;
  const fresh = shared.filter(({ kind }) => !(mayBeOld && kind === 'storage'));
  const refused = needsConsent ? fresh.filter(({ key }) => !sharedStorage.includes(key)) : [];
  if (refused.length === 0)
    return shared.map((claim) =>
      createWarning('storage-shared', {
        subject: fresh.includes(claim) ? claim.key : claim.location,
        message: claim.message,
      }),
    );
  const flags = (flag: string) => refused.map(({ key }) => `${flag} ${shellQuote(key)}`).join(' ');
  throw new CoveyError(
    'conflict',
    [`${app.name} would write to the data of another app.`, ...refused.map(({ message }) => message)].join(
      ' ',
    ),
    {
      hint: `To give ${app.name} separate storage that starts empty, pass \`${flags('--data')}\` to \`covey up\`. If both apps are meant to write there, pass \`${flags('--share')}\`.`,
    },
  );
}

/**
 * Returns the settings for a copy of an app, in which empty volumes replace the storage that other
 * apps write to.
 */
export function withSeparateStorage(
  copy: { name: string; settings: AppSettings },
  original: NamedRecord,
  others: readonly NamedRecord[],
): { settings: AppSettings; warnings: Problem[] } {
  const { record } = original;
  const prefix = `${projectOf(original.name)}_`;
  const unlocated = others.some(({ name }) => name === original.name) ? unlocatedVolumesOf(record) : [];
  const keys = [
    ...claimsOf(record)
      .filter((claim) => others.some((other) => writesTo(claim, other.record, record)))
      .map(({ key }) => key),
    ...unlocated.filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length)),
  ];
  const paths = [
    ...copy.settings.paths.filter(({ path }) => !keys.includes(path)),
    ...keys.map((path) => ({ path, use: 'data' as const })),
  ];
  return {
    settings: { ...copy.settings, paths },
    warnings: keys.map((key) =>
      createWarning('volume-starts-empty', {
        subject: key,
        message: `${copy.name} gets an empty volume for ${key}, because the backup does not contain that data and another app writes to it.`,
      }),
    ),
  };
}

function claimsOf({ outside, settings }: AppRecord): StorageClaim[] {
  const volumes = (outside?.storage ?? []).map(({ key, location }): StorageClaim => {
    const isExternal = location.startsWith(externalVolumeLocation(''));
    return { key, location, kind: isExternal ? 'external' : 'storage' };
  });
  const directories = (outside?.folders ?? []).map((location): StorageClaim => {
    const inHome = settings?.paths.find(
      ({ path }) => path.startsWith('~/') && location.endsWith(path.slice(1)),
    );
    return { key: inHome?.path ?? location, location, kind: 'directory' };
  });
  return [...volumes, ...directories];
}

const locationsOf = (record: AppRecord): string[] => [
  ...claimsOf(record).map(({ location }) => location),
  ...(record.outside?.external ?? [])
    .filter(({ use }) => use !== 'read')
    .map(({ name }) => externalVolumeLocation(name)),
];

/** Returns the unreplicated volumes of a record from before 0.4.0, which does not list their storage. */
const unlocatedVolumesOf = ({ outside }: AppRecord): string[] =>
  !outside || outside.storage ? [] : outside.volumes.filter((name) => !outside.caches?.includes(name));

const hasUnlocatedVolume = (record: AppRecord, { key, kind }: StorageClaim): boolean =>
  kind === 'storage' && unlocatedVolumesOf(record).some((name) => name.endsWith(`_${key}`));

function isExisting(claim: StorageClaim, before: AppRecord | undefined): boolean {
  if (!before?.outside) return before !== undefined;
  return locationsOf(before).includes(claim.location);
}

const isDeclaredShared = ({ location }: StorageClaim, apps: readonly NamedRecord[]): boolean =>
  apps.some(({ record }) =>
    record.outside?.external.some(
      ({ name, use }) => use === 'shared' && externalVolumeLocation(name) === location,
    ),
  );

/** Whether one app has all services of the other, as two instances of one project do. */
function isSameProject(one: AppRecord, other: AppRecord): boolean {
  const hasAllOf = (some: AppRecord, all: AppRecord) => Object.keys(some.ct).every((name) => name in all.ct);
  return hasAllOf(one, other) || hasAllOf(other, one);
}

/**
 * Different projects may share a host directory or an external volume, because their compose files
 * or settings request it. A second instance has only inherited that request.
 */
function writesTo(
  claim: StorageClaim,
  other: AppRecord,
  claimant: AppRecord,
  servers?: ServerAddresses,
): boolean {
  const isInstance = isSameProject(claimant, other);
  if (claim.kind !== 'storage' && !isInstance) return false;
  if (locationsOf(other).some((each) => sharesMayOverlap(each, claim.location, servers))) return true;
  return (
    isListedBy(claim, other) ||
    (hasUnlocatedVolume(other, claim) && (isInstance || appModelOf(other).inspectsData))
  );
}

const isListedBy = ({ location }: StorageClaim, record: AppRecord): boolean =>
  locationsOf(record).some((each) => locationsOverlap(each, location));

function sharingText(claim: StorageClaim, writers: readonly NamedRecord[], servers: ServerAddresses): string {
  const { key, kind, location } = claim;
  const names = writers.map(({ name }) => name).join(', ');
  if (!writers.some(({ record }) => isListedBy(claim, record))) {
    const alias = writers
      .flatMap(({ record }) => locationsOf(record))
      .find((each) => sharesMayOverlap(each, location, servers));
    return alias === undefined
      ? `${key} is stored at ${location}, and ${names} has an unreplicated volume with that key, probably at the same location.`
      : `${key} is stored at ${location}, and ${names} writes to ${alias}, which may be on the same server.`;
  }
  const place = kind === 'storage' ? `${location}, the storage of ${key}` : key;
  return `${names} also writes to ${place}.`;
}

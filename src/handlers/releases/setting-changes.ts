import type { PastRelease } from '../../app/releases.ts';
import type { AppSettings, DomainSetting } from '../../app/settings/settings.ts';
import type { SettingChange } from '../../generated/covey/v1/SettingChange.ts';

/** The values of one kind of setting, by name. */
export type SettingValues = readonly (readonly [name: string, value: string])[];

const SHORT_IMAGE_ID_LENGTH = 12;

const targetOf = ({ service, port }: DomainSetting) => [service, port].filter(Boolean).join(':');

/** Returns an app's settings by kind. Variables have only their names. */
export function appSettingValuesOf(settings: AppSettings | null | undefined): Record<string, SettingValues> {
  const { domains = [], variables, paths = [], unpublished = [], profiles = [], files = [] } = settings ?? {};
  return {
    domain: domains.map((domain) => [`${domain.host}${domain.path}`, targetOf(domain)]),
    variable: (variables?.names ?? []).map(({ name }) => [name, '']),
    path: paths.map(({ path, use }) => [path, use]),
    'closed-port': unpublished.map((port) => [String(port), '']),
    profile: profiles.map((profile) => [profile, '']),
    'compose-file': files.map((file) => [file, '']),
    directory: [['', settings?.path || '.']],
  };
}

/** Returns everything apart from the code that can differ between two releases, by kind. */
function settingsOf({
  record: { master, slave, settings },
  images,
}: PastRelease): Record<string, SettingValues> {
  const shortId = (id: string) => id.replace('sha256:', '').slice(0, SHORT_IMAGE_ID_LENGTH);
  return {
    master: [['', master]],
    slave: slave ? [['', slave]] : [],
    ...appSettingValuesOf(settings),
    image: Object.entries(images.services ?? images.ids).map(([name, id]) => [name, shortId(id)]),
  };
}

export function compareSettingValues(
  kind: string,
  oldValues: SettingValues,
  newValues: SettingValues,
): SettingChange[] {
  const [olds, news] = [new Map(oldValues), new Map(newValues)];
  return [...new Set([...olds.keys(), ...news.keys()])].flatMap((name) => {
    const [before, after] = [olds.get(name), news.get(name)];
    if (before === after) return [];
    const change = before === undefined ? 'added' : after === undefined ? 'removed' : 'changed';
    return [{ kind, name, change, before: before ?? '', after: after ?? '' }];
  });
}

/** Returns how the placement, settings and images of two releases differ. It has no secret values. */
export function settingChangesBetween(previous: PastRelease, next: PastRelease): SettingChange[] {
  const before = settingsOf(previous);
  const changes = Object.entries(settingsOf(next)).flatMap(([kind, values]) =>
    compareSettingValues(kind, before[kind] ?? [], values),
  );
  // The values are encrypted, so only the version of the complete set shows that one has changed.
  const versionOf = ({ record }: PastRelease) => record.settings?.variables?.version;
  const hasNewValues =
    versionOf(previous) !== versionOf(next) && !changes.some(({ kind }) => kind === 'variable');
  return hasNewValues ? [...changes, { kind: 'variable', name: '', change: 'changed' }] : changes;
}

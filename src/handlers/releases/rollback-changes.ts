import { forwardedPortsOf } from '../../app/entrances/record-routes.ts';
import type { AppRecord, NamedRecord } from '../../app/record.ts';
import { gitSourceOf } from '../../app/settings/settings.ts';
import type { SettingChange } from '../../generated/covey/v1/SettingChange.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { redactText } from '../../lib/redact.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { AppVariables } from '../secrets/index.ts';
import { appSettingValuesOf, compareSettingValues, type SettingValues } from './setting-changes.ts';

/** The name of each kind of setting in messages, in the order of the plan. */
const TITLES: Record<string, string> = {
  variable: 'variable',
  domain: 'domain',
  port: 'port',
  'closed-port': '`--unpublish` of port',
  path: 'data path',
  'compose-file': 'compose file',
  'compose-order': 'order of the compose files',
  profile: 'profile',
  directory: 'project directory',
  source: 'source',
  cron: 'cron job',
  schedule: 'schedule of volume',
  other: 'setting',
};

/** The kinds whose values are only compared, because they are long or may contain a secret. */
const HIDDEN_KINDS = ['variable', 'cron', 'other'];

/** The keys of the settings that have a kind of their own, or that covey derives from the release. */
const LISTED_KEYS = [
  ...['source', 'path', 'files', 'profiles', 'domains', 'unpublished', 'paths', 'variables'],
  ...['image_volumes', 'adopted', 'data_only', 'forwarded_ports'],
];

/** Returns everything apart from the code, the images and the variables that a release determines. */
function restoredValuesOf(record: AppRecord): Record<string, SettingValues> {
  const { settings, backup, takeover, update, follow, balanced } = record;
  const { variable: _, domain = [], ...values } = appSettingValuesOf(settings);
  const { repo, branch } = gitSourceOf(record);
  const chosenHosts = settings?.domains.map(({ host }) => host) ?? [];
  const ports = forwardedPortsOf(record);
  const others = {
    ...Object.fromEntries(Object.entries(settings ?? {}).filter(([key]) => !LISTED_KEYS.includes(key))),
    'x-covey.backup': backup,
    'x-covey.takeover': takeover,
    'x-covey.update': update,
    'x-covey.follow': follow,
    'covey.nodes': balanced?.nodes.toSorted(),
  };
  return {
    ...values,
    domain: [
      ...record.domains.filter((host) => !chosenHosts.includes(host)).map((host) => [host, ''] as const),
      ...domain,
    ],
    port: ports.map((port) => [String(port), '']),
    source: [
      ['', settings?.source?.kind === 'upload' ? 'an uploaded directory' : `${redactText(repo)}#${branch}`],
    ],
    cron: (record.cron ?? []).map((job) => [job.name, JSON.stringify(job)]),
    schedule: (record.schedules ?? []).map(({ volume, ...labels }) => [
      volume,
      Object.entries(labels)
        .map(([label, value]) => `${label} ${value}`)
        .join(', '),
    ]),
    other: Object.entries(others).flatMap(([key, value]) =>
      value == null ? [] : [[key, JSON.stringify(value)] as const],
    ),
  };
}

/** Later compose files override earlier ones, so their order is a setting too. */
function composeOrderChanges(current: AppRecord, next: AppRecord): SettingChange[] {
  const commonFiles = (one: AppRecord, other: AppRecord) =>
    (one.settings?.files ?? []).filter((file) => other.settings?.files.includes(file)).join(', ');
  const [before, after] = [commonFiles(current, next), commonFiles(next, current)];
  return compareSettingValues('compose-order', [['', before]], [['', after]]);
}

function changeWarning({ kind = '', name, change, before, after }: SettingChange): Problem {
  const subject = [TITLES[kind] ?? kind, name].filter(Boolean).join(' ');
  const isShown = !HIDDEN_KINDS.includes(kind);
  const detail = (value: string | undefined) => (isShown && value ? ` (${value})` : '');
  const changed = isShown
    ? `from ${before || 'the default'} to ${after || 'the default'}`
    : 'to its earlier value';
  const effect =
    change === 'added'
      ? `adds ${subject}${detail(after)}`
      : change === 'removed'
        ? `removes ${subject}${detail(before)}`
        : `changes ${name ? '' : 'the '}${subject} ${changed}`;
  return createWarning('setting-rolled-back', { subject, message: `The rollback ${effect}.` });
}

/**
 * Returns a warning for each setting that a rollback changes. Variables appear only by name.
 * @param next the record that the rollback commits
 */
export async function rolledBackSettingWarnings(
  variables: Pick<AppVariables, 'compare'>,
  { name: app, record: current }: NamedRecord,
  next: AppRecord,
  signal: AbortSignal,
): Promise<Problem[]> {
  const before = restoredValuesOf(current);
  const changes = [
    ...Object.entries(restoredValuesOf(next)).flatMap(([kind, values]) =>
      compareSettingValues(kind, before[kind] ?? [], values),
    ),
    ...composeOrderChanges(current, next),
  ];
  const warnings = Object.keys(TITLES).flatMap((kind) =>
    changes.filter((each) => each.kind === kind).map(changeWarning),
  );
  try {
    const holder = { app, owner: current.owner };
    const changed = await variables.compare(
      holder,
      current.settings?.variables,
      next.settings?.variables,
      signal,
    );
    return [...changed.map((each) => changeWarning({ kind: 'variable', ...each })), ...warnings];
  } catch (thrown) {
    signal.throwIfAborted();
    // A rollback is the remedy if the current variables are lost, so it must not fail here.
    const message = joinSentences([
      `The rollback replaces the variables, which cannot be compared: ${asCoveyError(thrown).message}`,
    ]);
    return [createWarning('setting-rolled-back', { subject: 'the variables', message }), ...warnings];
  }
}

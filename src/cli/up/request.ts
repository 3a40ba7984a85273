import { parseSettingChanges } from '../../app/description/apply.ts';
import type { PathUse } from '../../app/settings/settings.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { PathFlags, PortFlags } from './flags.ts';
import { type LabelFlags, labelChangesOf } from './proxy-labels.ts';

/** The fields of an `Up` request that change domains, paths and ports. */
export interface RouteAndPathChanges {
  addDomains: string[];
  paths: { path: string; use: PathUse }[];
  unpublish: number[];
  publish: number[];
  protect?: string[];
  protectFrom?: string[];
  ignoreLabels?: string[];
  open?: string[];
  startFirst?: string[];
  settings?: string;
}

const PATH_FLAGS = [
  { key: 'data', flag: '--data', use: 'data' },
  { key: 'cache', flag: '--cache', use: 'cache' },
  { key: 'hostPath', flag: '--host-path', use: 'host' },
  { key: 'releasePath', flag: '--release-path', use: 'release' },
] as const;

/** @throws CoveyError `invalid` if two flags contradict each other */
export function routeAndPathChangesOf(
  flags: PathFlags & PortFlags & LabelFlags & { domain?: string[]; startFirst?: string[]; set?: string[] },
): RouteAndPathChanges {
  const { domain: addDomains = [], unpublish = [], publish = [] } = flags;
  const choices = PATH_FLAGS.flatMap(({ key, flag, use }) =>
    (flags[key] ?? []).map((path) => ({ path, flag, use })),
  );
  for (const { path, flag } of choices) {
    const other = choices.find((choice) => choice.path === path && choice.flag !== flag);
    if (other) throw contradiction(`${flag} ${path}`, `${other.flag} ${path}`);
  }
  const port = publish.find((each) => unpublish.includes(each));
  if (port !== undefined) throw contradiction(`--publish ${port}`, `--unpublish ${port}`);
  return {
    addDomains,
    paths: choices.map(({ path, use }) => ({ path, use })),
    unpublish,
    publish,
    ...labelChangesOf(flags),
    ...(flags.startFirst && { startFirst: flags.startFirst }),
    ...(flags.set && { settings: settingsFieldOf(flags.set) }),
  };
}

/** Returns the `settings` of a request for arguments of the form KEY=VALUE. Errors: `invalid`. */
export function settingsFieldOf(assignments: readonly string[]): string {
  const parsed = assignments.map((assignment) => {
    const [, key, value] = /^([\w-]+)=(.*)$/s.exec(assignment) ?? [];
    if (key !== undefined) return parseSettingChanges(`${key}:\n${value?.replace(/^/gm, '  ')}`);
    throw new CoveyError('invalid', 'A setting must have the form KEY=VALUE.', {
      hint: 'An example is `durable=true`.',
    });
  });
  return JSON.stringify(Object.assign({}, ...parsed));
}

const contradiction = (one: string, other: string): CoveyError =>
  new CoveyError('invalid', `\`${one}\` and \`${other}\` cannot be used together.`, {
    hint: 'Remove one of them.',
  });

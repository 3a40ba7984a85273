import { parseSettingChanges } from '../../app/description/apply.ts';
import { changeSettings } from '../../app/settings/change.ts';
import type { PathUse } from '../../app/settings/settings.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { PathFlags, PortFlags } from './flags.ts';
import { type LabelChanges, type LabelFlags, labelChangesOf } from './proxy-labels.ts';

/** The fields of an `Up` request that change domains, paths and ports. */
export interface RouteAndPathChanges extends LabelChanges {
  addDomains: string[];
  paths: { path: string; use: PathUse }[];
  unpublish: number[];
  publish: number[];
  startFirst?: string[];
  settings?: string;
}

const PATH_USES = { data: 'data', cache: 'cache', hostPath: 'host', releasePath: 'release' } as const;

/** @throws CoveyError `invalid` if two flags contradict each other */
export function routeAndPathChangesOf(
  flags: PathFlags & PortFlags & LabelFlags & { domain?: string[]; startFirst?: string[]; set?: string[] },
): RouteAndPathChanges {
  const { domain: addDomains = [], unpublish = [], publish = [] } = flags;
  const paths = Object.entries(PATH_USES).flatMap(([flag, use]) =>
    (flags[flag as keyof PathFlags] ?? []).map((path) => ({ path, use })),
  );
  changeSettings(undefined, { paths, unpublish, publish }); // validates the flags
  return {
    addDomains,
    paths,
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

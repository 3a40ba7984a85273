import { isDeepStrictEqual } from 'node:util';
import {
  type DeployScope,
  deployTokenError,
  isInDeployScope,
  otherAppError,
} from '../../access/deploy-token.ts';
import { dataRisksOf } from '../../app/changes/data-risks.ts';
import { SETTING_ROWS } from '../../app/description/table.ts';
import { type AppRecord, siteUrls } from '../../app/record.ts';
import { type ExistingRecord, loadRecord } from '../../cluster/records.ts';
import type { Kv } from '../../consul/kv.ts';
import type { CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Plan } from '../plan.ts';
import { type RecordChange, recordUpdateOf } from './change.ts';

const HINT = 'Nothing was changed. Deploy this change once with your own certificate or token.';
const PATH_HINT = 'For a mounted path, add `--data PATH` to keep its data, or else `--release-path PATH`.';

/**
 * Checks that a name still refers to the app of a deploy token.
 * @throws CoveyError `denied`
 */
export async function assertInDeployScope(
  kv: Kv,
  app: string,
  scope: DeployScope,
  signal: AbortSignal,
): Promise<void> {
  const found = await loadRecord(kv, app, signal);
  if (!found || !isInDeployScope(scope, found)) throw otherAppError(scope.app);
}

/**
 * Returns the error for a plan that a deploy token may not run, or undefined. The access rules see
 * only the request, but the compose file and the env files can request these changes too.
 */
export function deployScopeError(
  { app, warnings, summary }: Plan,
  existing: ExistingRecord | undefined,
  change: RecordChange,
): CoveyError | undefined {
  const next = recordUpdateOf(change)?.record;
  if (!existing || !next) return deployTokenError(app, 'run this operation');
  const { settings, volumes } = existing.record;
  const risks = dataRisksOf({ warnings, paths: summary?.paths }, { paths: settings?.paths ?? [], volumes });
  if (risks.length > 0)
    return deployTokenError(
      app,
      'drop data or end its protection',
      joinSentences([...risks, HINT, PATH_HINT]),
    );
  const action = forbiddenChangeOf(existing.record, next);
  return action === undefined ? undefined : deployTokenError(app, action, HINT);
}

/** Returns a phrase that completes "may not …", or undefined if the new record is allowed. */
function forbiddenChangeOf(old: AppRecord, next: AppRecord): string | undefined {
  const remaining = variableNamesOf(next);
  const deleted = variableNamesOf(old).filter((name) => !remaining.includes(name));
  if (deleted.length > 0) return `delete variables (${deleted.join(', ')})`;
  // A new address could bypass the protection of a site, or take a path of another app's host.
  const added = siteUrls(next).filter((url) => !siteUrls(old).includes(url));
  if (added.length > 0) return `add site addresses (${added.join(', ')})`;
  // Automatic deploys create previews, and would continue after the token is revoked.
  if (next.follow && !isDeepStrictEqual(next.follow, old.follow)) return 'change `x-covey.follow`';
  const merged = SETTING_ROWS.find(
    ({ key, compose }) =>
      compose === 'merged' && !isDeepStrictEqual(old.declared?.[key], next.declared?.[key]),
  );
  if (merged) return `change \`x-covey.${merged.key}\``;
  if (!isDeepStrictEqual(next.takeover ?? null, old.takeover ?? null)) return 'change `x-covey.takeover`';
  if (!isDeepStrictEqual(protectionOf(old, old.volumes), protectionOf(next, old.volumes)))
    return 'change the schedules, retention or exclusions of snapshots and backups';
  return undefined;
}

const variableNamesOf = ({ settings }: AppRecord): string[] => [
  ...new Set(settings?.variables?.names.map(({ name }) => name)),
];

/** Returns the settings that decide which snapshots and backups of these volumes exist. */
const protectionOf = ({ schedules, backup }: AppRecord, volumes: readonly string[]) => ({
  schedules: volumes.map((volume) => schedules?.find((each) => each.volume === volume)),
  every: backup?.every ?? '',
  keep: backup?.keep ?? '',
  exclude: (backup?.exclude ?? []).filter((path) => volumes.includes(path.split('/')[0] ?? '')),
});

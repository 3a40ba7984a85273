// Describes what an operation changes, for its plan and its history entry.
import { settingChangesOf } from '../../app/description/describe.ts';
import { type OperationDraft, shortenChanges } from '../../app/history.ts';
import type { AppRecord } from '../../app/record.ts';
import { appStateOf } from '../../cluster/app-state.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { type ClusterView, recordedAppsIn } from '../../cluster/view.ts';
import type { SettingChange } from '../../lib/setting-changes.ts';
import type { RecordChange, RecordUpdate } from './change.ts';
import type { OperationRequest } from './request.ts';

export function changesOfUpdate(
  name: string,
  existing: ExistingRecord | undefined,
  update: RecordUpdate | undefined,
  view: ClusterView | undefined,
): SettingChange[] {
  if (!update) return [];
  const stateOf = (record: AppRecord) => appStateOf({ name, record }, view ? recordedAppsIn(view) : []);
  const { before, after } = update.states ?? {
    before: existing && stateOf(existing.record),
    after: stateOf(update.record),
  };
  return settingChangesOf(before, after);
}

/**
 * Returns the app's placement before and after the operation, or nothing if the record is
 * unchanged.
 */
export function placementOf(
  existing: ExistingRecord | undefined,
  change: RecordChange,
): Pick<OperationDraft, 'from' | 'to' | 'commit'> {
  if (change === 'unchanged') return {};
  const nodesOf = ({ master, slave }: AppRecord) => ({ master, slave });
  const commit = change?.record.commit;
  return {
    ...(existing && { from: nodesOf(existing.record) }),
    ...(change && { to: nodesOf(change.record) }),
    ...(commit !== undefined && { commit }),
  };
}

/** Returns the parts of a history entry that say what has changed. */
export function historyDetailsOf(
  { kind, action, isUpdate }: OperationRequest,
  before: AppRecord | undefined,
  after: AppRecord | undefined,
  changes: readonly SettingChange[],
): Pick<OperationDraft, 'action' | 'changes' | 'gitCommit'> {
  const source = after?.settings?.source;
  const keepsRelease =
    kind === 'deploy' && !isUpdate && before?.commit === after?.commit && before?.master === after?.master;
  const onlySets = !action && changes.length > 0 && (keepsRelease || kind === 'configure');
  return {
    ...(onlySets && { action: `set ${changes.map(({ key }) => key).join(', ')}` }),
    ...(changes.length > 0 && { changes: shortenChanges(changes) }),
    ...(source?.kind === 'upload' && { gitCommit: source.origins?.[0]?.head ?? '' }),
  };
}

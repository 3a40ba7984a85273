import { userSettingsOf } from '../app/model.ts';
import type { AppRecord, NamedRecord } from '../app/record.ts';
import type { NodeStatus } from '../generated/covey/v1/NodeStatus.ts';
import { nodeReportOf } from './node-reports.ts';

/** Whether an app of 0.5.0, or one whose import is about to finish, still mounts its release directory, which is not replicated. */
export function writesIntoRelease(record: AppRecord): boolean {
  const settings = userSettingsOf(record);
  return Boolean(settings && !settings.whole_mounts && !record.trial && !record.importing);
}

/** Returns the files that such an app has written there, as its master has last reported them. */
export function reportedWritesOf(nodes: readonly NodeStatus[], { name, record }: NamedRecord): string[] {
  if (!writesIntoRelease(record)) return [];
  const reports = nodeReportOf(nodes, record.master)?.writes ?? [];
  return reports.find(({ app, deployId }) => app === name && deployId === record.deploy_id)?.paths ?? [];
}

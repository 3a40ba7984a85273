import { additionalNodes } from '../../../app/definition/balanced.ts';
import type { PastOperation } from '../../../app/history.ts';
import type { AppRecord } from '../../../app/record.ts';

/** Identifies the saved logs of one app, as opposed to those of other apps that had its name. */
export interface AppLineage {
  /** The app's current and former names. */
  names: string[];
  /** The commit of each release and operation of the app, by ID. Empty if it is unknown. */
  commits: Map<string, string>;
  /** The nodes on which the app has run, or on which a deploy was attempted. */
  nodes: string[];
}

/**
 * @param record undefined after a failed first deploy or a destroy
 * @param releases the records of the retained releases
 */
export function lineageOf(
  app: string,
  record: AppRecord | undefined,
  releases: readonly AppRecord[],
  history: readonly PastOperation[],
): AppLineage {
  const operations = sinceCreation(history, record !== undefined)
    // A rename is also in the history of the name that it has made free.
    .filter((each) => !isDone(each, 'rename'));
  const records = record ? [...releases, record] : [];
  const commits = new Map([
    ...(record?.previous_deploy_id ? [[record.previous_deploy_id, ''] as const] : []),
    ...operations.map(({ id, commit = '' }) => [id, commit] as const),
    ...records.map(({ deploy_id, deploy_date, commit = '' }) => [deploy_id ?? deploy_date, commit] as const),
  ]);
  const nodes = [
    ...records.flatMap((each) => [each.master, ...additionalNodes(each)]),
    ...operations.flatMap(({ from, to }) => [from?.master ?? [], to?.master ?? []].flat()),
  ];
  const names = [app, ...(record?.former_names ?? []).map(({ name }) => name)];
  return { names: [...new Set(names)], commits, nodes: [...new Set(nodes)].sort() };
}

const isDone = ({ operation, outcome }: PastOperation, kind: string): boolean =>
  operation === kind && outcome === 'done';

/** A destroyed app remains the app of its name until another one is deployed under that name. */
function sinceCreation(history: readonly PastOperation[], exists: boolean): readonly PastOperation[] {
  const lastDeploy = exists ? history.length : history.findLastIndex(({ to }) => to !== undefined);
  const destroy = history.findLastIndex((each, index) => index < lastDeploy && isDone(each, 'destroy'));
  return history.slice(destroy + 1);
}

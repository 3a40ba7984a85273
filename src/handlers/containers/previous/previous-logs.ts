import { appNodesOf } from '../../../app/definition/balanced.ts';
import type { PastOperation } from '../../../app/history.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { appNotFoundError, loadRecord } from '../../../cluster/records.ts';
import { loadReleases } from '../../../cluster/releases.ts';
import { liveMemberNames } from '../../../cluster/view.ts';
import { loadHistory } from '../../../engine/operations/log.ts';
import type { PreviousLogsRequest__Output as PreviousLogsRequest } from '../../../generated/covey/v1/PreviousLogsRequest.ts';
import type { SavedLogSummary__Output as SavedLogSummary } from '../../../generated/covey/v1/SavedLogSummary.ts';
import { asCoveyError, CoveyError, nodeNotFoundError } from '../../../lib/errors.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { matchesContainerSelector } from '../app-containers.ts';
import { parseLogRange } from '../follow-logs.ts';

type PreviousLogsDeps = Pick<ClusterContext, 'kv' | 'members' | 'peer'>;
type FoundLog = SavedLogSummary & { part: NonNullable<SavedLogSummary['part']> };

const READ_IDLE_TIMEOUT_MS = 60_000;

/**
 * Streams the saved logs of an app from the nodes on which it has run. The app may have no record,
 * so this handler, and not the access rule, restricts a tenant to the logs that were their own.
 */
export function previousLogsHandler(deps: PreviousLogsDeps): RpcHandlers['Cluster']['PreviousLogs'] {
  const { kv } = deps;
  return async function* (request, { signal, caller }) {
    const { app } = request;
    if (app === '') throw new CoveyError('invalid', 'No app was specified.');
    parseLogRange(request);
    const record = (await loadRecord(kv, app, signal))?.record;
    const tenant = caller.role === 'tenant' ? (caller.tenant?.name ?? caller.name) : undefined;
    if (tenant !== undefined && record && record.owner !== tenant) throw appNotFoundError(app);
    const owner = record ? (record.owner ?? '') : tenant;
    const releases = (await loadReleases(kv, app, signal)).map((release) => release.record);
    const { names, commits, nodes } = lineageOf(
      app,
      record,
      releases,
      (await loadHistory(kv, app, signal)) ?? [],
    );
    const { logs, failures } = await listOnNodes(deps, { names, nodes, only: request.node }, signal);
    const own = logs.filter(
      (log) =>
        (owner === undefined || log.owner === owner) &&
        (commits.has(log.part.release) || commits.has(log.operation)),
    );
    // A tenant must not learn whether another owner has used the name.
    if (!record && own.length === 0 && (tenant !== undefined || nodes.length === 0))
      throw appNotFoundError(app);
    const selected = selectLogs(own, request);
    if (selected.length === 0) throw noLogsError(request, own, failures);
    for (const failure of failures) yield { warning: `${failure} It may have newer logs than these.` };
    for (const { app: savedAs, id, part } of selected) {
      yield { part: { ...part, commit: commits.get(part.release) ?? '' } };
      const { service, container, tail, since } = request;
      const read = { id, filter: { app: savedAs, service, container, since, ...(tail != null && { tail }) } };
      yield* deps.peer(part.node).ReadSavedLog(read, { signal, idle: READ_IDLE_TIMEOUT_MS });
    }
  };
}

/** Returns the saved logs of the nodes, and a sentence for each node that did not list its own. */
async function listOnNodes(
  deps: PreviousLogsDeps,
  { names, nodes, only }: { names: string[]; nodes: readonly string[]; only: string },
  signal: AbortSignal,
): Promise<{ logs: FoundLog[]; failures: string[] }> {
  const members = await deps.members();
  const isMember = (node: string) => members.some(({ name }) => name === node);
  if (only !== '' && !isMember(only)) throw nodeNotFoundError(only);
  const live = liveMemberNames(members);
  const logs: FoundLog[] = [];
  const failures: string[] = [];
  const list = async (node: string) => {
    if (!live.includes(node)) {
      failures.push(`Cannot read the saved logs on ${node}, because it is down or unreachable.`);
      return;
    }
    try {
      for (const { part, ...log } of (await deps.peer(node).SavedLogs({ names }, { signal })).logs)
        if (part) logs.push({ ...log, part });
    } catch (thrown) {
      signal.throwIfAborted();
      const { message } = asCoveyError(thrown);
      failures.push(`Cannot read the saved logs on ${node}: ${message.replace(/\.?$/, '.')}`);
    }
  };
  await Promise.all((only === '' ? nodes.filter(isMember) : [only]).map(list));
  return { logs, failures: failures.sort() };
}

/**
 * Returns the newest good and the newest failed log, each from all nodes that have a part of it, or
 * all logs of the requested release. The oldest is first.
 */
function selectLogs(logs: readonly FoundLog[], request: PreviousLogsRequest): FoundLog[] {
  const { release, outcome } = request;
  const matching = logs
    .filter(({ part }) => part.release.startsWith(release))
    .filter(({ part }) => outcome !== (part.failed ? 'GOOD' : 'FAILED'))
    .filter(({ containers }) => containers.some((each) => matchesContainerSelector(request, each)))
    .sort((one, other) => one.part.savedAt - other.part.savedAt);
  if (release !== '') return matching;
  const newestIds = [false, true].map(
    (failed) => matching.findLast(({ part }) => part.failed === failed)?.id,
  );
  return matching.filter(({ id }) => newestIds.includes(id));
}

function noLogsError({ app }: PreviousLogsRequest, own: readonly FoundLog[], failures: string[]): CoveyError {
  if (failures.length > 0) {
    return new CoveyError('unavailable', [`Found no such saved logs of ${app}.`, ...failures].join(' '), {
      hint: 'Logs are saved on the node that ran the containers. Run `covey node list` to see its state.',
    });
  }
  if (own.length === 0) {
    return new CoveyError('not-found', `${app} has no saved logs.`, {
      hint: `Logs are saved when containers are removed, for example by a deploy. Run \`covey logs ${app}\` for the current logs, or \`covey app history ${app}\` for the error of a build.`,
    });
  }
  const releases = new Set(own.map(({ part }) => `${part.release}${part.failed ? ' (failed)' : ''}`));
  const services = new Set(own.flatMap(({ containers }) => containers.map(({ service }) => service)));
  return new CoveyError('not-found', `No saved log of ${app} matches these options.`, {
    hint: `Saved releases: ${[...releases].join(', ')}. Services: ${[...services].sort().join(', ')}.`,
  });
}

/** Identifies the saved logs of one app, as opposed to those of other apps that had its name. */
interface AppLineage {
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
    ...records.flatMap(appNodesOf),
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

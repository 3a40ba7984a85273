import type { Finding__Output as Finding } from '../../generated/covey/v1/Finding.ts';
import type { HistoryReply__Output as HistoryReply } from '../../generated/covey/v1/HistoryReply.ts';
import type { NodesReply__Output as NodesReply } from '../../generated/covey/v1/NodesReply.ts';
import type { StatusReply__Output as StatusReply } from '../../generated/covey/v1/StatusReply.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { PeerConnection } from '../../rpc/connection.ts';
import { clusterMethods, type RpcMethod } from '../../rpc/proto.ts';

const HISTORY_ENTRIES = 200;

/** `node` exceeds the 10 s for which a peer waits for another node. The sum is one minute. */
const TIMEOUTS_MS = { connect: 20_000, cluster: 15_000, node: 15_000, localLog: 10_000 };

/** A part of the report that could not be collected. */
export interface MissingPart {
  part: 'cluster' | 'nodes' | 'status' | 'history' | 'doctor' | 'log' | 'local log';
  /** Empty unless the part belongs to a named node. */
  node: string;
  error: CoveyError;
}

/** The unfiltered responses of the cluster. They may contain secrets. */
export interface CollectedReport {
  nodes?: NodesReply | undefined;
  status?: StatusReply | undefined;
  history?: HistoryReply | undefined;
  findings: Finding[];
  /** `node` is empty for the responding node if the nodes could not be listed. */
  logs: { node: string; lines: readonly string[] }[];
  localLog?: readonly string[] | undefined;
  missing: MissingPart[];
}

export interface ReportSources {
  connect(signal: AbortSignal): Promise<Pick<PeerConnection, 'call' | 'close'>>;
  /** Reads the log of this machine's peer without calling that peer. Undefined except on a node. */
  readLocalLog: ((signal: AbortSignal) => Promise<readonly string[]>) | undefined;
}

/**
 * Collects as much as the cluster returns in time, and lists the rest in `missing`.
 * @throws CoveyError only if the signal aborts
 */
export async function collectReport(
  { connect, readLocalLog }: ReportSources,
  signal: AbortSignal,
  timeoutsMs = TIMEOUTS_MS,
): Promise<CollectedReport> {
  const report: CollectedReport = { findings: [], logs: [], missing: [] };

  async function attempt<T>(
    { part, node = '' }: Pick<MissingPart, 'part'> & { node?: string },
    timeoutMs: number,
    work: (signal: AbortSignal) => Promise<T>,
  ): Promise<T | undefined> {
    const limit = AbortSignal.timeout(timeoutMs);
    try {
      return await work(AbortSignal.any([signal, limit]));
    } catch (thrown) {
      if (signal.aborted) throw asCoveyError(signal.reason);
      const error = limit.aborted
        ? new CoveyError('timeout', `There was no response within ${timeoutMs / 1000} s.`)
        : asCoveyError(thrown);
      report.missing.push({ part, node, error });
      return undefined;
    }
  }

  async function queryCluster(connection: Pick<PeerConnection, 'call'>): Promise<void> {
    const call =
      <Request, Reply>(method: RpcMethod<Request, Reply>, request: NoInfer<Request>) =>
      (callSignal: AbortSignal) =>
        connection.call(method, request, { signal: callSignal });
    const { Nodes, Status, History, Doctor, PeerLog } = clusterMethods;
    [report.nodes, report.status, report.history] = await Promise.all([
      attempt({ part: 'nodes' }, timeoutsMs.cluster, call(Nodes, {})),
      attempt({ part: 'status' }, timeoutsMs.cluster, call(Status, {})),
      attempt(
        { part: 'history' },
        timeoutsMs.cluster,
        call(History, { limit: HISTORY_ENTRIES, withAudit: true }),
      ),
    ]);
    // Each node has its own calls, because `Doctor` needs Consul to list all nodes.
    const listed = report.nodes?.nodes.filter(({ state }) => state !== 'left') ?? report.status?.nodes ?? [];
    const queryNode = async (node: string) => {
      const [doctor, log] = await Promise.all([
        attempt({ part: 'doctor', node }, timeoutsMs.node, async (callSignal) =>
          checkedFindings(await call(Doctor, { node })(callSignal)),
        ),
        attempt({ part: 'log', node }, timeoutsMs.node, call(PeerLog, { node })),
      ]);
      return { findings: doctor ?? [], logs: log ? [{ node, lines: log.lines }] : [] };
    };
    const found = await Promise.all(
      (listed.length > 0 ? listed.map(({ name }) => name) : ['']).map(queryNode),
    );
    report.findings = found.flatMap(({ findings }) => findings);
    report.logs = found.flatMap(({ logs }) => logs);
  }

  const connection = await attempt({ part: 'cluster' }, timeoutsMs.connect, connect);
  if (connection) await queryCluster(connection).finally(() => connection.close());
  // The log that matters most is that of a peer that does not start.
  if (readLocalLog && report.missing.some(({ part }) => part === 'cluster' || part === 'log'))
    report.localLog = await attempt({ part: 'local log' }, timeoutsMs.localLog, readLocalLog);
  report.missing.sort((a, b) => a.node.localeCompare(b.node) || a.part.localeCompare(b.part));
  return report;
}

/** `Doctor` reports a node that it cannot reach as a finding of the check `peer`. */
function checkedFindings({ findings }: { findings: Finding[] }): Finding[] {
  const unreachable = findings.find(({ check, state }) => check === 'peer' && state === 'error');
  if (unreachable) throw new CoveyError('unavailable', unreachable.found, { hint: unreachable.hint });
  return findings;
}

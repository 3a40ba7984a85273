import { findApp, loadRecords } from '../../cluster/records.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import { recordAppCall } from '../../engine/operations/call-history.ts';
import { assertMasterAlive } from '../../engine/operations/placement.ts';
import { STALL_LIMIT_MS } from '../../lib/stalls.ts';
import type { Core, Feature } from '../feature.ts';
import type { ReleasesFeature } from '../releases/index.ts';
import type { SecretsFeature } from '../secrets/index.ts';
import type { VolumesFeature } from '../volumes/index.ts';
import { describeProjectHandler } from './describe-project.ts';
import { EXPORT_ACCESS_RULES } from './rules.ts';
import { readExportStart, sendDataHandler } from './send-data.ts';

/** `covey app export`: describes an app's release, and sends its files, snapshots and images from its master. */
export function exportFeature(
  { docker, store, cluster, engine }: Core,
  { vault, variables }: SecretsFeature,
  { compose }: ReleasesFeature,
  { replicaChecks }: VolumesFeature,
): Feature {
  const deps = { ...engine, docker, store, vault, variables, compose, replicaChecks };
  const sendData = sendDataHandler(deps);
  async function masterOf(app: string, signal: AbortSignal): Promise<string> {
    const existing = findApp(await loadRecords(cluster.kv, signal), app);
    assertMasterAlive(existing, liveMemberNames(await cluster.members()));
    return existing.record.master;
  }
  return {
    rules: EXPORT_ACCESS_RULES,
    handlers: {
      Cluster: {
        ExportProject: async ({ app }, { signal, caller }) => {
          const begun = Date.now();
          const master = cluster.peer(await masterOf(app, signal));
          const reply = await master.DescribeProject({ app }, { signal, deadline: STALL_LIMIT_MS });
          const summary = 'variables and secrets';
          await recordAppCall(cluster, { app, operation: 'export', by: caller.name, begun, summary });
          return reply;
        },
        ExportData: async function* (inputs, call) {
          const { signal, caller } = call;
          const { start, all } = await readExportStart(inputs);
          const { app, snapshot } = start;
          const master = await masterOf(app, signal);
          const entry = { app, operation: 'export', by: caller.name, begun: Date.now() };
          if (snapshot) await recordAppCall(cluster, { ...entry, summary: `data of ${snapshot}` });
          // Calling the handler directly halves the CPU time of a transfer.
          yield* master === cluster.node
            ? sendData(all, call)
            : cluster.peer(master).SendData(all, { signal });
        },
      },
      Peer: { DescribeProject: describeProjectHandler(deps), SendData: sendData },
    },
  };
}

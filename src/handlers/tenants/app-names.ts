import type { Tenant } from '../../access/people.ts';
import { hasProjectPrefix, referencedVolumes } from '../../app/claims.ts';
import { projectOf } from '../../app/identity.ts';
import type { AppRecord } from '../../app/record.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import type { AppRecords } from '../../cluster/records.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Engine } from '../../docker/engine.ts';
import {
  appNameTakenError,
  assertTenantOwnsApp,
  formerOwnerWrite,
} from '../../engine/operations/ownership.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { VolumeStore } from '../../volumes/store.ts';

/** Handles `ProjectNames`, which lists the names on this node that start with a compose project. */
export function projectNamesHandler({
  store,
  engine,
}: {
  store: Pick<VolumeStore, 'list' | 'snapshots'>;
  engine: Pick<Engine, 'containers' | 'networks' | 'volumes'>;
}): RpcHandlers['Peer']['ProjectNames'] {
  return async ({ project }, { signal }) => {
    const names = new Set([
      ...(await store.list()),
      ...(await store.snapshots()).map(({ volume }) => volume),
      ...(await engine.volumes({ signal })),
      ...(await engine.networks({ signal })),
      ...(await engine.containers({ signal })).map(({ name }) => name),
    ]);
    return { names: [...names].filter((name) => hasProjectPrefix(project, name)) };
  };
}

const dockerNamesOf = (record: AppRecord): string[] => [
  ...referencedVolumes(record),
  ...Object.values(record.ct),
  ...(record.outside?.networks ?? []),
];

/**
 * Checks the name that a tenant has chosen for a new app. An app owns every name that starts with
 * its project, so an app `postgres` could mount the volume `postgres_data` of another owner, or
 * restore its snapshots. Nodes that are down are not checked.
 * @throws CoveyError `conflict`, which does not reveal the names; `unavailable`
 */
export async function assertAppNameVacant(
  deps: Pick<ClusterContext, 'kv' | 'members' | 'peer' | 'timeouts' | 'logger'>,
  { app, tenant, records }: { app: string; tenant: Tenant; records: AppRecords },
  signal: AbortSignal,
): Promise<void> {
  const project = projectOf(app);
  const rejectIfAny = (names: readonly string[]) => {
    if (names.length === 0) return;
    deps.logger.info({ app, tenant: tenant.name, names }, 'Rejected an app name that other names start with');
    throw appNameTakenError(app);
  };
  const recorded = records.readable.flatMap(({ record }) => dockerNamesOf(record));
  rejectIfAny(recorded.filter((name) => hasProjectPrefix(project, name)));

  // The nodes were checked when the tenant got the name. Since then, they may have the tenant's data.
  const reservation = await deps.kv.get(formerOwnerWrite(app).key, { signal, consistent: true });
  if (reservation?.value === tenant.name) return;
  const options = { signal: AbortSignal.any([signal, AbortSignal.timeout(deps.timeouts.examine)]) };
  const replies = await Promise.all(
    liveMemberNames(await deps.members()).map((node) => deps.peer(node).ProjectNames({ project }, options)),
  );
  rejectIfAny(replies.flatMap(({ names = [] }) => names));
}

/**
 * Reserves the name of a new app for a tenant, so that the snapshots of a failed first deploy remain
 * theirs.
 * @throws CoveyError `conflict` if another owner has the name
 */
export async function reserveAppName(
  kv: Pick<Kv, 'get' | 'transaction'>,
  app: string,
  tenant: Tenant,
  signal: AbortSignal,
): Promise<void> {
  const { key } = formerOwnerWrite(app);
  const { ok } = await kv.transaction([{ op: 'cas', key, value: tenant.name, index: 0 }], signal);
  if (!ok) await assertTenantOwnsApp(kv, app, tenant, signal);
}

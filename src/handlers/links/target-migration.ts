import { linkTargetFieldsOf } from '../../app/link-target.ts';
import type { AppLink } from '../../app/links.ts';
import { createNodeFilter } from '../../cluster/app-queries.ts';
import { findLinkTarget } from '../../cluster/links.ts';
import { type AppRecords, findApp, loadRecords } from '../../cluster/records.ts';
import type { EngineContext } from '../../engine/context.ts';
import { runOperation } from '../../engine/operations/operation.ts';
import { requestIdOf } from '../../engine/operations/request.ts';
import { createPlanBuilder } from '../../engine/plan.ts';
import { HOUR_MS } from '../../lib/durations.ts';
import type { JobKind } from '../job.ts';

const RETRY_MS = { first: 5_000, longest: HOUR_MS };

const namesTargetOnly = ({ origin }: AppLink): boolean => origin === undefined;

const clientsToMigrate = createNodeFilter(
  ({ record }, node) => record.master === node && record.links?.some(namesTargetOnly),
);

/**
 * Binds each link of 0.5.0 to the app that it leads to now. Such a link follows a reused name, and its
 * fields do not show whether it has done so, so the result must be stored before the target changes.
 */
export function linkMigrationJobs(deps: EngineContext): JobKind {
  return {
    name: 'link target identity',
    failure: "Cannot store the identity of a link's target",
    concurrency: 3,
    jobs: (view) =>
      clientsToMigrate(deps.node, view).map(({ name: app }) => ({
        key: app,
        subject: { app },
        due: 0,
        retry: RETRY_MS,
        runsToCompletion: true,
        run: async (signal) => {
          await migrateLinks(deps, app, signal);
          return 'done';
        },
      })),
  };
}

function migrateLinks(deps: EngineContext, app: string, signal: AbortSignal): Promise<void> {
  const request = { app, requestId: requestIdOf(''), by: deps.node, signal, emit: () => undefined };
  return runOperation(deps, { ...request, kind: 'configure' }, async (operation) => {
    const records = await loadRecords(deps.kv, operation.signal);
    const existing = findApp(records, app);
    const current = existing.record.links ?? [];
    if (!current.some(namesTargetOnly)) return;
    const links = current.map((link) => (namesTargetOnly(link) ? withTargetIdentity(link, records) : link));
    const record = { ...existing.record, links };
    const steps = createPlanBuilder(deps.node);
    steps.commit("record the identity of the links' targets");
    const plan = { app, operation: 'configure', steps: steps.list, warnings: [] } as const;
    await operation.execute(plan, existing, { record }, record.deploy_id ?? '');
  });
}

function withTargetIdentity(link: AppLink, records: AppRecords): AppLink {
  const target = findLinkTarget({ apps: records.readable }, link);
  return { ...link, ...(target ? linkTargetFieldsOf(target, Date.now()) : { origin: null }) };
}

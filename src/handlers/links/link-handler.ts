import { projectOf } from '../../app/identity.ts';
import { type AppLink, linkAddressOf } from '../../app/links.ts';
import { deployDirectory, type NamedRecord } from '../../app/record.ts';
import { appNotFoundError, findApp, loadRecords } from '../../cluster/records.ts';
import type { EngineContext } from '../../engine/context.ts';
import { runOperation } from '../../engine/operations/operation.ts';
import { streamMessages } from '../../engine/operations/progress.ts';
import { commonRequestFields } from '../../engine/operations/request.ts';
import { createPlanBuilder, type Plan } from '../../engine/plan.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { withoutRequestedLinks, withRequestedLink } from './requested-links.ts';

/** Handles `Link`. It commits a record that differs only in `links`, and restarts none of the app's containers. */
export function linkHandler(deps: EngineContext): RpcHandlers['Cluster']['Link'] {
  return (request, call) =>
    streamMessages(async (emit) => {
      const { name: app } = findApp(await loadRecords(deps.kv, call.signal), request.app);
      const kind = request.remove ? 'unlink' : 'link';
      await runOperation(
        deps,
        { ...commonRequestFields(call, request, emit), app, kind },
        async (operation) => {
          const { signal, tenant } = operation;
          const records = await loadRecords(deps.kv, signal);
          const existing = findApp(records, app);
          // The target may have got another owner while the tenant was waiting for the lock.
          if (tenant && !request.remove && findApp(records, request.target).record.owner !== tenant.name)
            throw appNotFoundError(request.target);
          const { links, link } = request.remove
            ? { links: withoutRequestedLinks(existing, request, records), link: undefined }
            : withRequestedLink(existing, request, records);
          const record = { ...existing.record, links };
          const plan = planLinks(deps, existing, { links, added: link });
          await operation.execute(plan, existing, { record }, record.deploy_id ?? '');
        },
      );
    });
}

/** A removal is committed first, so that it takes effect even if the app's node is down. */
function planLinks(
  { node, deployRoot }: Pick<EngineContext, 'node' | 'deployRoot'>,
  { name, record }: NamedRecord,
  { links, added }: { links: AppLink[]; added: AppLink | undefined },
): Plan {
  const before = record.links ?? [];
  const steps = createPlanBuilder(node);
  const folder = deployDirectory(deployRoot, name, record);
  const addRelaySteps = (title: string) => {
    for (const each of new Set([record.master, ...(record.balanced?.nodes ?? [])]))
      steps.add(each, title, { kind: 'links', folder, project: projectOf(name), links, before });
  };
  if (added) addRelaySteps(`start the relay for ${linkAddressOf(added)}`);
  steps.commit(added ? 'record the link in Consul' : 'remove the link from Consul');
  if (!added) addRelaySteps('remove the relay');
  const warnings = replacedRelayWarnings(before, links);
  return { app: name, operation: added ? 'link' : 'unlink', steps: steps.list, warnings };
}

/** The links with one host name share a relay, which is replaced if they change. */
function replacedRelayWarnings(before: readonly AppLink[], after: readonly AppLink[]): Problem[] {
  const kept = after.filter((link) => before.includes(link));
  const changed = [...before, ...after].filter((link) => !kept.includes(link));
  return kept
    .filter(({ host }) => changed.some((link) => link.host === host))
    .map(linkAddressOf)
    .map((address) =>
      createWarning('link-interrupted', {
        subject: address,
        message: `The open connections to ${address} are closed, and that address is unavailable for about a second.`,
      }),
    );
}

import { assertServesSite, parseProtectedSite, withoutProtectedSite } from '../../../app/protection.ts';
import { findApp, loadRecord, loadRecords } from '../../../cluster/records.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { describeUnconfirmedNodes, findUnconfirmedNodes } from '../../../engine/operations/hold.ts';
import { runOperation } from '../../../engine/operations/operation.ts';
import { streamMessages } from '../../../engine/operations/progress.ts';
import { commonRequestFields } from '../../../engine/operations/request.ts';
import { createPlanBuilder } from '../../../engine/plan.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { EVERY_SITE } from '../../../render/protection.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import {
  assertProtectionSupported,
  requestedProtectionRule,
  withProtectionRule,
} from './protection-rules.ts';
import { protectionWarnings } from './warnings.ts';

/** Handles `Protect`. It commits a record that differs only in `protection`. */
export function protectHandler(deps: EngineContext): RpcHandlers['Cluster']['Protect'] {
  return (request, call) =>
    streamMessages(async (emit) => {
      const { name: app } = findApp(await loadRecords(deps.kv, call.signal), request.app);
      const site = parseProtectedSite(request.site || EVERY_SITE);
      const rule = await requestedProtectionRule(site, request);
      const kind = rule ? 'protect' : 'unprotect';
      await runOperation(
        deps,
        { ...commonRequestFields(call, request, emit), app, kind },
        async (operation) => {
          const records = await loadRecords(deps.kv, operation.signal);
          const existing = findApp(records, app);
          if (rule) assertProtectionSupported(deps.gossip, { members: await deps.members(), records });
          const rules = existing.record.protection ?? [];
          const remaining = rule || request.site === '' ? [] : withoutProtectedSite(app, rules, site);
          if (rule) assertServesSite(app, existing.record.domains, site);
          const protection = rule ? withProtectionRule(app, rules, rule) : remaining;
          if (!rule && request.site !== '' && remaining.length === rules.length)
            throw notProtectedError(app, site);
          if (existing.record.trial?.rehearsal && !protection.some((each) => each.site === EVERY_SITE))
            throw keptRehearsalError(app);
          const record = { ...existing.record, protection };
          const steps = createPlanBuilder(deps.node);
          steps.commit(`${kind} ${site === EVERY_SITE ? 'all sites' : site}`);
          const plan = {
            app,
            operation: kind,
            steps: steps.list,
            warnings: protectionWarnings(record),
          } as const;
          await operation.execute(plan, existing, { record }, record.deploy_id ?? '');
        },
      );
      if (rule && !request.planOnly) await assertInEffect(deps, app, call.signal);
    });
}

const keptRehearsalError = (app: string): CoveyError =>
  new CoveyError('refused', `${app} is a kept rehearsal with real secrets, so it cannot become public.`, {
    hint: `To admit people who have no covey user, run \`covey domain protect ${app}\`, which prints a password.`,
  });

const notProtectedError = (app: string, site: string): CoveyError =>
  new CoveyError('not-found', `${app} has no protected site ${site}.`, {
    hint: `Run \`covey domain list ${app}\` to list the protected sites.`,
  });

/**
 * Checks that the nodes that serve the app have applied its record. An operation only warns about a
 * node that has not, but the caller must not believe that a public site is private.
 */
async function assertInEffect(deps: EngineContext, app: string, signal: AbortSignal): Promise<void> {
  const current = await loadRecord(deps.kv, app, signal);
  if (current === undefined) return;
  const { record, index: generation } = current;
  const nodes = [...new Set([record.master, ...(record.balanced?.nodes ?? [])])];
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(deps.timeouts.hold)]);
  const unconfirmed = await findUnconfirmedNodes(deps, { app, generation, nodes }, () => deadline);
  // A node that has the app in quarantine protects its last good sites.
  const unreachable = unconfirmed.filter(({ isUnreachable }) => isUnreachable);
  if (unreachable.length === 0) return;
  throw new CoveyError(
    'unavailable',
    joinSentences([
      `The protection of ${app} is stored, but its sites may still be public.`,
      describeUnconfirmedNodes(unreachable),
    ]),
    { hint: 'Run `covey node doctor --all` to check the peers and Caddy, then run the command again.' },
  );
}

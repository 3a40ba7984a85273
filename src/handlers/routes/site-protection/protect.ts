import { parseClientAddresses } from '../../../app/client-addresses.ts';
import { withFields } from '../../../app/description/row.ts';
import { assertServesSite, parseProtectedPort, parseProtectedSite } from '../../../app/protection.ts';
import type { AppRecord, NamedRecord } from '../../../app/record.ts';
import { withPortAccess } from '../../../app/rules/port-rules.ts';
import {
  assertRehearsalPrivate,
  type RuleChange,
  requestedRuleChange,
  withoutIdleExceptions,
  withRuleChange,
} from '../../../app/rules/site-rules.ts';
import { protectionWarnings } from '../../../app/rules/warnings.ts';
import { assertAddressListsUsable } from '../../../cluster/address-rules.ts';
import { loadRecord } from '../../../cluster/records.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { configureApp } from '../../../engine/operations/configure.ts';
import { describeUnconfirmedNodes, findUnconfirmedNodes } from '../../../engine/operations/hold.ts';
import { streamMessages } from '../../../engine/operations/progress.ts';
import { commonRequestFields } from '../../../engine/operations/request.ts';
import type { ProtectRequest__Output as ProtectRequest } from '../../../generated/covey/v1/ProtectRequest.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { EVERY_SITE } from '../../../render/protection.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { protectPreviews } from './protect-previews.ts';

/** Handles `Protect`, which changes one rule of the setting `protect`. */
export function protectHandler(deps: EngineContext): RpcHandlers['Cluster']['Protect'] {
  return (request, call) =>
    streamMessages(async (emit) => {
      const { app } = request;
      const port = requestedPort(request);
      const isPublic = request.access === 'public';
      const site = port === undefined ? parseProtectedSite(request.site || EVERY_SITE, { isPublic }) : '';
      const from = parseClientAddresses(request.from);
      const change = await requestedRuleChange(site, request, from);
      const kind = isPublic ? 'unprotect' : 'protect';
      const operationRequest = { ...commonRequestFields(call, request, emit), app, kind } as const;
      const committed = await configureApp(deps, operationRequest, async (state, { signal, tenant }) => {
        await assertAddressListsUsable(deps.kv, from, { isTenant: tenant !== undefined, signal });
        const { protection } = state.record;
        const old = protection ? withFields(state, { protection: withoutIdleExceptions(protection) }) : state;
        const record =
          port === undefined
            ? withSiteAccess(old, change, { isSiteNamed: request.site !== '' })
            : withPortAccess(old, port, from);
        return {
          state: { ...state, record },
          title: `${kind} ${port ? `port ${port}` : site === EVERY_SITE ? 'all sites' : site}`,
          warnings: [
            ...protectionWarnings(record),
            ...(deps.insecure && from.length > 0 ? [INSECURE_WARNING] : []),
          ],
          opensItsRules: true,
        };
      });
      if (isPublic || request.planOnly) return;
      if (committed && port === undefined) await protectPreviews(deps, operationRequest, committed);
      await assertProtectionInEffect(deps, app, call.signal);
    });
}

/** Returns the port that the request names, in `port` or in `site`. Errors: `invalid`. */
function requestedPort({ site, port, access }: ProtectRequest): number | undefined {
  if (port !== 0 && site !== '' && site !== String(port))
    throw new CoveyError('invalid', 'A site and a port cannot be protected in one request.', {
      hint: 'Send one request for each.',
    });
  const requested = parseProtectedPort(port === 0 ? site : String(port));
  if (requested === undefined || !['password', 'sign-in', 'unchanged', 'inherit'].includes(access))
    return requested;
  throw new CoveyError('invalid', `Port ${requested} cannot have a password or the sign-in.`, {
    hint: 'Use only `--from`, which admits clients by their address.',
  });
}

/** Returns the record after the change. A request for public access that names no site removes all rules. */
function withSiteAccess(
  { name: app, record }: NamedRecord,
  change: RuleChange,
  { isSiteNamed }: { isSiteNamed: boolean },
): AppRecord {
  const isRemoval = change.access === 'inherit' || (change.access === 'public' && !change.exception);
  if (!isRemoval) assertServesSite(app, record.domains, change.site);
  const removesAll = isRemoval && change.access === 'public' && !isSiteNamed;
  const protection = removesAll ? [] : withRuleChange(app, record.protection ?? [], change);
  return assertRehearsalPrivate({ name: app, record: { ...record, protection } });
}

const INSECURE_WARNING = createWarning('protection-bypassed', {
  subject: 'insecure',
  message:
    'The nodes do not use TLS, so containers on other nodes can reach protected ports. If Consul is open, anyone who reaches port 1080 or 1443 can claim any address.',
  fix: 'Remove the setting `insecure` from the nodes.',
});

/**
 * Checks that the nodes that serve the app have applied its record. An operation only warns about a
 * node that has not, but the caller must not believe that a public site is private.
 */
export async function assertProtectionInEffect(
  deps: EngineContext,
  app: string,
  signal: AbortSignal,
): Promise<void> {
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
      `The protection of ${app} is stored, but its sites or ports may still be public.`,
      describeUnconfirmedNodes(unreachable),
    ]),
    { hint: 'Run `covey node doctor --all` to check the peers and Caddy, then run the command again.' },
  );
}

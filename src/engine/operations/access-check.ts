import { deployTokenError } from '../../access/deploy-token.ts';
import { accessOf } from '../../app/entrances/access.ts';
import type { AccessChange, Widening } from '../../app/entrances/change.ts';
import { accessChangeOf } from '../../app/entrances/record-change.ts';
import { findWidenings } from '../../app/entrances/widenings.ts';
import type { AppRecord } from '../../app/record.ts';
import { entrancesOf } from '../../cluster/entrances.ts';
import type { ClusterView } from '../../cluster/view.ts';
import { CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import type { Plan } from '../plan.ts';
import type { RecordUpdate } from './change.ts';
import type { OperationRequest } from './request.ts';

interface Requester {
  app: string;
  deployScope?: OperationRequest['deployScope'] | undefined;
}

/** An error names at most this many entrances. */
const MAX_NAMED = 10;

/**
 * Compares the app's entrances before and after an update. Every record that an operation commits passes
 * through here. `error` is set if a client would gain access that the request has not asked for.
 */
export function checkAccess(
  request: Pick<OperationRequest, 'app' | 'opens' | 'deployScope' | 'isTakeover'>,
  old: AppRecord | undefined,
  update: RecordUpdate,
  view: ClusterView | undefined,
): { entrances: NonNullable<Plan['entrances']>; error: CoveyError | undefined } {
  const { app, opens } = request;
  const change: AccessChange = update.access ?? accessChangeOf({ old, next: update.record, opens });
  const after = accessOf(update.record);
  // A record of 0.5.0 lacks some routes, which the change has.
  const isPartial = old !== undefined && accessOf(old).routes.is_partial && !old.trial;
  // The app is down during a failover, and has no other release to choose.
  const widenings = request.isTakeover ? [] : findWidenings(change, after);
  return {
    entrances: {
      before: old
        ? entrancesOf(app, { ...accessOf(old), ...(isPartial && { routes: change.before.routes }) }, view)
        : [],
      after: entrancesOf(app, after, view),
    },
    error: widenings.length === 0 ? undefined : wideningError(request, widenings),
  };
}

/**
 * Runs the same check before a deploy inspects its nodes and builds its images.
 * @throws CoveyError `refused`, or `denied` for a deploy token
 */
export function assertAccessKept(request: Requester, change: AccessChange, record: AppRecord): void {
  const widenings = findWidenings(change, accessOf(record));
  if (widenings.length > 0) throw wideningError(request, widenings);
}

function wideningError({ app, deployScope }: Requester, all: readonly Widening[]): CoveyError {
  const widenings = [...new Map(all.map((each) => [each.entrance.name, each])).values()].slice(0, MAX_NAMED);
  const message = joinSentences(widenings.map((each) => describeWidening(app, each)));
  if (deployScope)
    return deployTokenError(
      app,
      'admit further clients',
      `${message} Deploy this change once with your own certificate or token.`,
    );
  const subjects = widenings.flatMap(({ entrance, name, cause }) =>
    cause === 'allowlist' ? [] : entrance.site ? name : entrance.name,
  );
  const flags = subjects.map((name) => `--open ${shellQuote(name)}`).join(' ');
  const rulePorts = new Set(widenings.flatMap(({ rulePort }) => rulePort ?? []));
  const hint = joinSentences([
    'Nothing was changed.',
    ...(flags
      ? [`To open that on purpose, repeat the deploy, the rollback or the restore with \`${flags}\`.`]
      : []),
    ...[...rulePorts].map(
      (port) => `To give up the allowlist, run \`covey domain unprotect ${app} ${port}\` first.`,
    ),
  ]);
  return new CoveyError('refused', message, { reason: 'access-widened', hint, subjects });
}

function describeWidening(app: string, { entrance, name, cause, rulePort }: Widening): string {
  const { kind, service } = entrance;
  const subject =
    kind === 'network'
      ? `The network ${name}`
      : kind === 'host-network'
        ? "The node's network"
        : entrance.site
          ? `The site ${name}`
          : `${entrance.route?.published ? 'Port' : 'The entrance'} ${entrance.name}`;
  const target = service === '' ? app : `the service ${service} of ${app}`;
  switch (cause) {
    case 'restricted':
      return `${subject} would admit clients that ${target} rejects now.`;
    case 'closed':
      return `${subject} would open a way to ${target} that is closed now.`;
    case 'private':
      return `${subject} would lead to ${target} without its rules.`;
    case 'database':
      return `${subject} would open the database in ${target} to everyone.`;
    case 'allowlist':
      return `${subject} would lead to ${target} without the allowlist of port ${rulePort}, because its clients do not pass through HAProxy.`;
  }
}

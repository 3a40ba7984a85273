import { linkAddressOf } from '../../app/links.ts';
import type { AppRecord } from '../../app/record.ts';
import { linksIn, linksTo, type ResolvedLink } from '../../cluster/links.ts';
import type { ClusterView } from '../../cluster/view.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { Plan } from '../plan.ts';

const clientNames = (links: readonly ResolvedLink[]): string[] => [
  ...new Set(links.map(({ client }) => client.name)),
];

/**
 * Returns the warnings about the effect of a plan on linked apps.
 * @param next the record that the plan commits, if it has one
 */
export function linkWarnings(
  plan: Plan,
  next: AppRecord | undefined,
  view: ClusterView | undefined,
): Problem[] {
  if (view === undefined) return [];
  const { app, operation, steps } = plan;
  const incoming = linksTo(view, app);
  if (operation === 'destroy')
    return clientNames(incoming).map((client) =>
      createWarning('linked-app', {
        subject: client,
        message: `${client} is linked to ${app}. It loses that service, and the data that it stores there.`,
        fix: `If ${client} no longer needs it, run \`covey app unlink ${shellQuote(client)} ${app}\`.`,
      }),
    );
  const removed = incoming.filter(({ link }) => next && !Object.hasOwn(next.ct, link.service));
  const replacesData =
    plan.purpose === undefined && steps.some(({ action }) => ['restore', 'adopt'].includes(action.kind));
  return [
    ...removed.map(({ client, link }) =>
      createWarning('linked-app', {
        subject: `${client.name} ${linkAddressOf(link)}`,
        message: `${client.name} is linked to the service ${link.service}, which this release of ${app} does not have.`,
        fix: `Link it to another service with \`covey app link ${client.name} ${app} SERVICE:PORT\`.`,
      }),
    ),
    ...(replacesData ? replacedDataWarnings(app, view) : []),
  ];
}

/** Each app has its own snapshots, so only one side of a link gets older data. */
function replacedDataWarnings(app: string, view: ClusterView): Problem[] {
  const targets = linksIn(view).flatMap(({ client, target }) =>
    client.name === app && target?.record.volumes.length ? [target.name] : [],
  );
  return [
    ...clientNames(linksTo(view, app)).map((client) =>
      createWarning('linked-app', {
        subject: client,
        message: `${client} is linked to ${app}. The data that it stores in ${app} is replaced, but its release and its own volumes are not.`,
        fix: `If they must match, stop ${client} first, and restore it to the same time.`,
      }),
    ),
    ...[...new Set(targets)].map((target) =>
      createWarning('linked-app', {
        subject: target,
        message: `${app} is linked to ${target}, whose data is not in the snapshots of ${app} and stays as it is.`,
        fix: `If the data must match, restore ${target} to the same time.`,
      }),
    ),
  ];
}

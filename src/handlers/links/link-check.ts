import { linkAddressOf } from '../../app/links.ts';
import { linksIn, type ResolvedLink } from '../../cluster/links.ts';
import type { ClusterView } from '../../cluster/view.ts';
import type { Container } from '../../docker/engine.ts';
import { type AppFinding, type Check, combineAppFindings, errorFinding } from '../../lib/check.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { findClientWithoutRelay } from './node-relays.ts';

type RunningContainer = Pick<Container, 'name' | 'project' | 'state' | 'networks'>;

interface LinkCheckDeps {
  node: string;
  view(): ClusterView | undefined;
  containers(): readonly RunningContainer[];
}

/** Reports the links that cannot work, as far as this node can tell without opening a connection. */
export function linkCheck({ node, view, containers }: LinkCheckDeps): Check {
  return {
    name: 'links',
    hint: 'Run `covey app show APP` to list the links of an app.',
    run: async () => {
      const running = containers().filter(({ state }) => state === 'running');
      const findings = linksIn(view() ?? { apps: [] }).flatMap((resolved): AppFinding[] => {
        const fault = findFault(resolved, node, running);
        if (fault === undefined) return [];
        const [app, subject] = [resolved.client.name, linkAddressOf(resolved.link)];
        const finding = errorFinding(`${app} cannot reach ${subject}: ${fault.cause}`, fault.hint);
        return [{ ...finding, app, subject, reason: 'link-broken' }];
      });
      return combineAppFindings(findings, 'no link is broken');
    },
  };
}

function findFault(
  resolved: ResolvedLink,
  node: string,
  running: readonly RunningContainer[],
): { cause: string; hint: string } | undefined {
  const { link, client, target } = resolved;
  const { app, service, port } = link;
  const unlink = `\`covey app unlink ${client.name} ${shellQuote(target?.name ?? app)}\``;
  const relink = (to: string) =>
    `\`covey app link ${client.name} ${shellQuote(to)} ${shellQuote(`${service}:${port}`)}\``;
  const server = running.find(({ name }) => name === target?.record.ct[service]);
  if (server && target?.record.master === node && Object.keys(server.networks).length === 0)
    return {
      cause: `the service ${service} has no network address of its own`,
      hint: `Remove \`network_mode\` from the service, or run ${unlink}.`,
    };
  if (client.record.master !== node) return undefined;
  if (target === undefined)
    return {
      cause: 'its target no longer exists, or has another owner',
      hint: `Restore the target from its backup, or run ${unlink}. To use a new app that has the name ${app}, run ${relink(app)}.`,
    };
  if (!Object.hasOwn(target.record.ct, service))
    return {
      cause: `its target has no service ${service}`,
      hint: `Deploy that service again, or run ${unlink}.`,
    };
  if (!findClientWithoutRelay(resolved, running)) return undefined;
  return {
    cause: 'its relay is not running',
    hint: `Run ${relink(target.name)}.`,
  };
}

// The link to the web UI that a notification contains.
import { isIPv6 } from 'node:net';
import { appLinkOf, appLinksAt, isLoggedProblem, linkTo } from '../../../lib/ui-links.ts';
import type { ClusterEvent } from '../detect/cluster-event.ts';

interface UiAddresses {
  /** The setting `login.sites`. */
  sites: readonly string[];
  /** The sending node's IP address and port. */
  address: string | undefined;
  port: number;
  /** The nodes reject browsers until the cluster has a token or single sign-on. */
  acceptsBrowsers: boolean;
}

/** Returns undefined if a browser can reach the web UI only through `covey ui`. */
export function uiOriginOf({ sites, address, port, acceptsBrowsers }: UiAddresses): string | undefined {
  if (!acceptsBrowsers) return undefined;
  return sites[0] ?? (address ? `https://${isIPv6(address) ? `[${address}]` : address}:${port}` : undefined);
}

const FAILED_CONTAINER_KINDS = ['container.restarted', 'container.died', 'container.unhealthy'];

/** Returns the URL fragment of the page that explains an event best. */
export function pageOfEvent(event: ClusterEvent): string {
  const { kind, at, app, node } = event;
  if (!app) return node && kind !== 'node.left' ? linkTo('nodes', node) : linkTo();
  if (kind === 'app.gone' || kind.startsWith('operation.')) return linkTo('activity', app);
  const isLogged =
    event.kind === 'problem.begun' ? isLoggedProblem(event.details) : FAILED_CONTAINER_KINDS.includes(kind);
  return isLogged ? appLinksAt(app, `${at}`).logs : appLinkOf(app);
}

import type { ClusterContext } from '../../../cluster/context.ts';
import { findApp, loadRecords } from '../../../cluster/records.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { startRedirect, stateHashesOf } from './browser-state.ts';
import type { AccessResponse } from './responses.ts';
import { type LoadSiteSigner, SIGNED_LIFETIMES_MS, type SiteSigner } from './signing.ts';
import { mayOpenSite } from './site-permission.ts';
import type { SiteRequest } from './site-request.ts';

// A site redirects the browser to the web UI with a ticket. The user signs in there, on an origin
// that no app controls, and `OpenSite` exchanges the ticket for a grant. The browser brings the
// grant to the site, which exchanges it for a session. All targets come from signed values.

const GRANT_QUERY = '?covey-grant=';

/** Whether a user is opening a page in a browser. Other clients get the prompt for a token. */
export const isPageNavigation = ({ method, headers }: SiteRequest): boolean =>
  method === 'GET' && (headers.accept?.includes('text/html') ?? false);

/** Returns the redirect to the web UI at the URL `webUi`. */
export function redirectToWebUi(
  request: SiteRequest,
  { webUi, app, rule, signer }: { webUi: string; app: string; rule: string; signer: SiteSigner },
): AccessResponse {
  const { cookie, wayBack } = startRedirect(request, 'state', SIGNED_LIFETIMES_MS.ticket);
  const ticket = signer.sign('ticket', { ...wayBack, rule });
  const location = `${webUi}/#/site/${encodeURIComponent(app)}/${ticket}`;
  return { status: 302, headers: { location }, cookies: [cookie] };
}

/** Whether the request comes back from the web UI. */
export const hasGrant = ({ uri, path }: SiteRequest): boolean => uri.startsWith(`${path}${GRANT_QUERY}`);

/** Returns the request's grant, if it is valid for this site and browser, and for one of these rules. */
export function readGrant(
  request: SiteRequest,
  ruleIds: readonly string[],
  signer: SiteSigner,
): { token: string; uri: string } | undefined {
  const grant = signer.open('grant', request.uri.slice(request.path.length + GRANT_QUERY.length));
  if (grant?.origin !== request.origin || !ruleIds.includes(grant.rule)) return undefined;
  return stateHashesOf(request, 'state').includes(grant.state) ? grant : undefined;
}

/** Handles `OpenSite`. A site user learns nothing about an app from it, not even whether it exists. */
export function openSiteHandler(
  { kv }: Pick<ClusterContext, 'kv'>,
  loadSigner: LoadSiteSigner,
): RpcHandlers['Cluster']['OpenSite'] {
  return async ({ app, ticket: text }, { caller, signal }) => {
    const { tokenId } = caller;
    const records = await loadRecords(kv, signal);
    const { record } =
      (caller.sites ? records.readable.find(({ name }) => name === app) : findApp(records, app)) ?? {};
    if (tokenId === undefined)
      throw new CoveyError('refused', 'Signing in to a site requires a token, not a certificate.', {
        hint: "Open the site in a browser, and sign in to the cluster's web UI there.",
      });
    const signer = await loadSigner();
    if (signer === undefined)
      throw new CoveyError('unavailable', "This node cannot read the cluster's secret key.", {
        hint: 'Try again, or run `covey node doctor --all` to find the cause.',
      });
    const ticket = signer.open('ticket', text);
    if (ticket === undefined || !record?.protection?.some(({ id }) => id === ticket.rule))
      throw new CoveyError(
        'invalid',
        `The link to sign in to a site of ${app} is not valid or has expired.`,
        {
          hint: 'Open the site again.',
        },
      );
    const [host, path] = [ticket.origin.replace(/^\w+:\/\//, ''), ticket.uri.replace(/\?.*/s, '')];
    if (!mayOpenSite(caller, record, { host, path }))
      throw new CoveyError('denied', `${caller.user ?? caller.name} may not open ${host}${path}.`, {
        hint: 'Ask an admin for access to this site, or sign in as another user.',
      });
    const grant = signer.sign('grant', { ...ticket, token: tokenId });
    return { url: `${ticket.origin}${path}${GRANT_QUERY}${grant}` };
  };
}

// No cookie spans two domains. A host without a session therefore redirects the browser to another host of
// the app, which sends its sessions back. It chooses one that the client's address has just used, because
// a redirect to a host that the client cannot reach would lock them out.
import { routesOf } from '../../../app/entrances/record-routes.ts';
import type { ProtectionRule } from '../../../app/protection.ts';
import { splitProtectedSite } from '../../../render/protection.ts';
import { startRedirect, stateHashesOf } from './browser-state.ts';
import type { AccessResponse } from './responses.ts';
import { missingCookiesOf, type ProtectedRequest, sessionsOf } from './sessions.ts';
import { SIGNED_LIFETIMES_MS } from './signing.ts';
import type { SiteRequest } from './site-request.ts';

const REQUEST_QUERY = '?covey-transfer=';
const REPLY_QUERY = '?covey-sessions=';

/** The oldest clients are forgotten, and are asked for their login on a new host. */
const MAX_CLIENTS = 10_000;

type Context = Omit<ProtectedRequest, 'rule'>;

const valueIn = ({ uri, path }: SiteRequest, query: string): string | undefined =>
  uri.startsWith(`${path}${query}`) ? uri.slice(path.length + query.length) : undefined;

/** Only a browser that opens a page sends its cookies through the redirects. */
const isNavigation = ({ isSecure, method, headers }: SiteRequest): boolean =>
  isSecure && method === 'GET' && headers['sec-fetch-dest'] === 'document';

export interface SessionTransfer {
  /** Returns the next redirect if the request is part of a transfer. */
  continue(context: Context): AccessResponse | undefined;
  /** Remembers that the request's credentials have satisfied these rules, the most specific first. */
  remember(context: Context, rules: readonly ProtectionRule[]): void;
  /** Returns the redirect that replaces a prompt, if another host may have the browser's session. */
  start(context: Context): AccessResponse | undefined;
}

export function createSessionTransfer(): SessionTransfer {
  /** By app and client address, a protected URL on each of the last two hosts. */
  const visited = new Map<string, string[]>();
  const keyOf = ({ app, request }: Context) => `${app.name} ${request.clientAddress}`;
  const otherUrlsOf = (context: Context) =>
    (visited.get(keyOf(context)) ?? []).filter((url) => !url.startsWith(`${context.request.origin}/`));

  return {
    continue: (context) => sendSessions(context) ?? receiveSessions(context),

    remember(context, rules) {
      if (!isNavigation(context.request)) return;
      const path = protectedPathOf(context, rules);
      if (path === undefined) return;
      const urls = [`${context.request.origin}${path}`, ...otherUrlsOf(context).slice(0, 1)];
      visited.delete(keyOf(context));
      visited.set(keyOf(context), urls);
      if (visited.size > MAX_CLIENTS) visited.delete(visited.keys().next().value ?? '');
    },

    start(context) {
      const { request, app, signer } = context;
      const [url] = otherUrlsOf(context);
      // A browser that has just come back without a session gets the prompt.
      const hasTried = stateHashesOf(request, 'transfer').length > 0 || valueIn(request, REPLY_QUERY);
      if (!signer || !isNavigation(request) || url === undefined || hasTried) return undefined;
      // The DNS of a host below a wildcard may lead to somebody else, who must not receive a session.
      if (![request.host, new URL(url).host].every((host) => app.record.domains.includes(host)))
        return undefined;
      const { cookie, wayBack } = startRedirect(request, 'transfer', SIGNED_LIFETIMES_MS.transfer);
      const transfer = signer.sign('transfer', { ...wayBack, app: app.name, client: request.clientAddress });
      const location = `${url}${REQUEST_QUERY}${transfer}`;
      return { status: 302, headers: { location }, cookies: [cookie] };
    },
  };
}

/**
 * Returns the start of the request's site or rule. Other users may have the client's address, so they must
 * learn neither its page nor its host below a wildcard.
 */
function protectedPathOf({ request, app }: Context, rules: readonly ProtectionRule[]): string | undefined {
  const sites = routesOf(app.record).sites.filter(
    ({ host, path }) => host === request.host && request.path.startsWith(path),
  );
  if (sites.length === 0) return undefined;
  const paths = [...sites, ...rules.map(({ site }) => splitProtectedSite(site))].map(({ path }) => path);
  return paths.toSorted((a, b) => b.length - a.length)[0] || '/';
}

const withEachRule = (context: Context): ProtectedRequest[] =>
  (context.app.record.protection ?? []).map((rule) => ({ ...context, rule }));

function sendSessions(context: Context): AccessResponse | undefined {
  const { request, app, signer } = context;
  const transfer = signer?.open('transfer', valueIn(request, REQUEST_QUERY) ?? '');
  if (!signer || transfer?.app !== app.name || !isNavigation(request)) return undefined;
  const isSameClient = transfer.client === request.clientAddress;
  const found = isSameClient ? withEachRule(context).flatMap((each) => sessionsOf(each).slice(0, 1)) : [];
  const sessions = [...new Map(found.map((session) => [session.rule, session])).values()];
  const reply = signer.sign('sessions', { ...transfer, sessions });
  const location = `${transfer.origin}${transfer.uri.replace(/\?.*/s, '')}${REPLY_QUERY}${reply}`;
  return { status: 302, headers: { location } };
}

function receiveSessions(context: Context): AccessResponse | undefined {
  const { request, app, signer } = context;
  const reply = signer?.open('sessions', valueIn(request, REPLY_QUERY) ?? '');
  if (reply?.app !== app.name || reply.origin !== request.origin) return undefined;
  if (!stateHashesOf(request, 'transfer').includes(reply.state)) return undefined;
  const cookies = reply.sessions.flatMap((session) => {
    const own = withEachRule(context).find(({ rule }) => rule.id === session.rule);
    return own ? missingCookiesOf(own, session) : [];
  });
  return { status: 302, headers: { location: `${request.origin}${reply.uri}` }, cookies };
}

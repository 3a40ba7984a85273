import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { createServer, request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { Provider } from 'oidc-provider';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';

const SCOPES = 'openid profile email groups';

/** A real OpenID Connect provider whose login form accepts any password. */
export interface TestIdentityProvider {
  issuer: string;
  /** Claims by `sub` that replace an account's defaults. */
  claims: Map<string, object>;
  /**
   * Submits the login form as `name` and returns the URL to which the provider redirects the
   * browser.
   */
  signIn(url: string, name: string): Promise<URL>;
  close(): void;
}

/**
 * Starts the provider on a free port.
 * @param options.groups the groups of each user, by name
 */
export async function startIdentityProvider(
  tls: TlsMaterial,
  options: {
    redirects: string[];
    groups?: Record<string, string[]>;
    client?: { client_id: string; client_secret: string; token_endpoint_auth_method?: 'client_secret_post' };
  },
): Promise<TestIdentityProvider> {
  const { redirects, groups = {}, client = { client_id: 'covey', client_secret: 'a secret: +/' } } = options;
  const server = createServer({ cert: tls.cert, key: tls.key });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const issuer = `https://localhost:${(server.address() as AddressInfo).port}`;
  const claims = new Map<string, object>();
  const provider = new Provider(issuer, {
    clients: [{ ...client, redirect_uris: redirects }],
    claims: {
      profile: ['preferred_username', 'name'],
      email: ['email', 'email_verified'],
      groups: ['groups'],
    },
    scopes: SCOPES.split(' '),
    pkce: { required: () => true },
    ttl: { Interaction: 600, Grant: 600, Session: 600, AccessToken: 600, IdToken: 600 },
    cookies: { keys: ['for a test'] },
    findAccount: (_, sub) => ({
      accountId: sub,
      claims: () => ({ sub, preferred_username: sub, groups: groups[sub] ?? [], ...claims.get(sub) }),
    }),
    // Grants all scopes without a consent screen, as for a company's own application.
    loadExistingGrant: async ({ oidc }) => {
      const grant = new oidc.provider.Grant({
        clientId: String(oidc.client?.clientId),
        accountId: String(oidc.session?.accountId),
      });
      grant.addOIDCScope(SCOPES);
      await grant.save();
      return grant;
    },
  });
  server.on('request', provider.callback());

  /** Follows the redirects like a browser that starts without cookies. */
  async function signIn(url: string, name: string): Promise<URL> {
    const cookies = new Map<string, string>();
    const navigate = async (to: URL, form?: string): Promise<URL> => {
      const cookie = [...cookies].map((each) => each.join('=')).join('; ');
      const type = form === undefined ? {} : { 'content-type': 'application/x-www-form-urlencoded' };
      const outgoing = request(to, {
        method: form === undefined ? 'GET' : 'POST',
        ca: tls.ca,
        headers: { cookie, ...type },
      });
      outgoing.end(form);
      const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
      for (const header of response.headers['set-cookie'] ?? []) {
        const [, key = '', value = ''] = /^([^=]+)=([^;]*)/.exec(header) ?? [];
        cookies.set(key, value);
      }
      const body = await text(response);
      if (response.headers.location === undefined) throw new Error(`${response.statusCode} ${body}`);
      const next = new URL(response.headers.location, issuer);
      if (next.origin !== issuer) return next;
      const isForm = next.pathname.startsWith('/interaction/');
      return await navigate(
        next,
        isForm ? String(new URLSearchParams({ prompt: 'login', login: name, password: 'x' })) : undefined,
      );
    };
    return await navigate(new URL(url));
  }

  return {
    issuer,
    claims,
    signIn,
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { createServer, request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { Provider } from 'oidc-provider';
import type { TlsMaterial } from '../../../src/rpc/tls.ts';

const SCOPES = 'openid profile email groups';

/** Where a company's people sign in: a real provider, whose own form takes any password. */
export interface Company {
  issuer: string;
  /** Claims by `sub` that replace an account's defaults. */
  claims: Map<string, object>;
  /** What the form is filled in with; gives where the browser is led to behind it. */
  signIn(url: string, name: string): Promise<URL>;
  close(): void;
}

/** @param groups of each person, by his name */
export async function startCompany(
  tls: TlsMaterial,
  options: {
    redirects: string[];
    groups?: Record<string, string[]>;
    client?: { client_id: string; client_secret: string; token_endpoint_auth_method?: 'client_secret_post' };
  },
): Promise<Company> {
  const { redirects, groups = {}, client = { client_id: 'covey', client_secret: 'a secret: +/' } } = options;
  const server = createServer({ cert: tls.cert, key: tls.key });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const issuer = `https://localhost:${(server.address() as AddressInfo).port}`;
  const claims = new Map<string, object>();
  const provider = new Provider(issuer, {
    clients: [{ ...client, redirect_uris: redirects }],
    claims: { profile: ['preferred_username'], email: ['email', 'email_verified'], groups: ['groups'] },
    scopes: SCOPES.split(' '),
    pkce: { required: () => true },
    ttl: { Interaction: 600, Grant: 600, Session: 600, AccessToken: 600, IdToken: 600 },
    cookies: { keys: ['for a test'] },
    findAccount: (_, sub) => ({
      accountId: sub,
      claims: () => ({ sub, preferred_username: sub, groups: groups[sub] ?? [], ...claims.get(sub) }),
    }),
    // Nobody is asked whether covey may know him: it is the company's own.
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

  /** A browser with an empty cookie jar. */
  async function signIn(url: string, name: string): Promise<URL> {
    const cookies = new Map<string, string>();
    const go = async (to: URL, form?: string): Promise<URL> => {
      const cookie = [...cookies].map((each) => each.join('=')).join('; ');
      const type = form === undefined ? {} : { 'content-type': 'application/x-www-form-urlencoded' };
      const asking = request(to, {
        method: form === undefined ? 'GET' : 'POST',
        ca: tls.ca,
        headers: { cookie, ...type },
      });
      asking.end(form);
      const [answer] = (await once(asking, 'response')) as [IncomingMessage];
      for (const set of answer.headers['set-cookie'] ?? []) {
        const [, key = '', value = ''] = /^([^=]+)=([^;]*)/.exec(set) ?? [];
        cookies.set(key, value);
      }
      const said = await text(answer);
      if (answer.headers.location === undefined) throw new Error(`${answer.statusCode} ${said}`);
      const next = new URL(answer.headers.location, issuer);
      if (next.origin !== issuer) return next;
      const isForm = next.pathname.startsWith('/interaction/');
      return await go(
        next,
        isForm ? String(new URLSearchParams({ prompt: 'login', login: name, password: 'x' })) : undefined,
      );
    };
    return await go(new URL(url));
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

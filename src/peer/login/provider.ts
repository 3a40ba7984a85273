import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { buffer } from 'node:stream/consumers';
import type {
  AuthorizationServer,
  ClientAuth,
  HttpRequestOptions,
  TokenEndpointResponse,
} from 'oauth4webapi';
import type { Claims } from '../../access/login.ts';
import { CoveyError } from '../../lib/errors.ts';

/** What a browser keeps from the beginning of a sign-in to its end: so any node can end it. */
interface Kept {
  state: string;
  nonce: string;
  verifier: string;
}

/** One that speaks OpenID Connect. */
export interface Provider {
  /**
   * Where somebody signs in, who is then led to `redirect`.
   * @throws CoveyError `unavailable`, or `failed` for what is no such provider
   */
  begin(redirect: string): Promise<{ url: string; kept: Kept }>;
  /**
   * Who has signed in, by what stands behind the `?` of the address to which he was led.
   * @throws CoveyError `denied` where it is no good answer to this sign-in, and as `begin`
   */
  finish(asked: { redirect: string; query: string; kept: Kept }): Promise<Claims>;
}

/** All that one sign-in asks the provider has to be answered in so many milliseconds. */
const PATIENCE = 8_000;
/** What it says of itself is asked for again after so many. */
const KNOWN = 60 * 60_000;

type Library = typeof import('oauth4webapi');

/** The library is loaded when somebody signs in. */
export function createProvider(settings: {
  issuer: string;
  client: string;
  secret?: string | undefined;
  scopes: string;
  ca?: string | undefined;
}): Provider {
  const { issuer, client: client_id, secret, scopes, ca } = settings;
  const { host } = new URL(issuer);
  const client = { client_id };
  let known: { at: number; server: AuthorizationServer } | undefined;

  /** As `fetch`, which knows no authority of somebody's own. */
  async function send(
    url: string,
    {
      method,
      headers,
      body,
      signal,
    }: { method: string; headers: object; body?: unknown; signal?: AbortSignal },
  ): Promise<Response> {
    try {
      const asking = request(url, { method, headers: { ...headers }, ca, signal });
      asking.end(body instanceof URLSearchParams ? body.toString() : undefined);
      const [answer] = (await once(asking, 'response')) as [IncomingMessage];
      const said = new Headers();
      for (const [name, value] of Object.entries(answer.headers)) said.set(name, String(value));
      return new Response(await buffer(answer), { status: answer.statusCode ?? 500, headers: said });
    } catch (cause) {
      throw new CoveyError(
        'unavailable',
        `Cannot reach the identity provider ${host}: ${(cause as Error).message}`,
        {
          cause,
          hint: 'Try again, or sign in with a token.',
        },
      );
    }
  }

  async function describe(
    library: Library,
    options: HttpRequestOptions<'GET'>,
  ): Promise<AuthorizationServer> {
    if (known !== undefined && Date.now() - known.at < KNOWN) return known.server;
    const url = new URL(issuer);
    try {
      const answer = await library.discoveryRequest(url, options);
      const server = await library.processDiscoveryResponse(url, answer);
      known = { at: Date.now(), server };
      return server;
    } catch (cause) {
      if (cause instanceof CoveyError) throw cause;
      throw new CoveyError(
        'failed',
        `${issuer} is not a valid OpenID Connect provider: ${(cause as Error).message}`,
        {
          cause,
          hint: "Set `login.issuer` to the issuer in the provider's /.well-known/openid-configuration.",
        },
      );
    }
  }

  async function open() {
    const library = await import('oauth4webapi');
    const options = { [library.customFetch]: send, signal: AbortSignal.timeout(PATIENCE) };
    return { library, options, server: await describe(library, options) };
  }

  /** Of the two ways to show a secret a provider takes that which it was told for this client. */
  function waysToShowSecret({ None, ClientSecretPost, ClientSecretBasic }: Library): ClientAuth[] {
    return secret === undefined ? [None()] : [ClientSecretPost(secret), ClientSecretBasic(secret)];
  }

  return {
    begin: async (redirect) => {
      const { library, server } = await open();
      const verifier = library.generateRandomCodeVerifier();
      const kept = { state: library.generateRandomState(), nonce: library.generateRandomNonce(), verifier };
      const url = new URL(server.authorization_endpoint ?? issuer);
      const asked = {
        response_type: 'code',
        client_id,
        redirect_uri: redirect,
        scope: scopes,
        state: kept.state,
        nonce: kept.nonce,
        code_challenge_method: 'S256',
        code_challenge: await library.calculatePKCECodeChallenge(verifier),
      };
      for (const [name, value] of Object.entries(asked)) url.searchParams.set(name, value);
      return { url: url.href, kept };
    },

    finish: async ({ redirect, query, kept }) => {
      const { library, options, server } = await open();
      const exchange = async (code: URLSearchParams): Promise<TokenEndpointResponse> => {
        const [first, ...others] = waysToShowSecret(library);
        const by = async (way: ClientAuth) => {
          const given = [server, client, way, code, redirect, kept.verifier, options] as const;
          const answer = await library.authorizationCodeGrantRequest(...given);
          const expected = { expectedNonce: kept.nonce, requireIdToken: true };
          return await library.processAuthorizationCodeResponse(server, client, answer, expected);
        };
        let tried = by(first as ClientAuth);
        for (const way of others)
          tried = tried.catch((thrown) => (isStranger(thrown) ? by(way) : Promise.reject(thrown)));
        return await tried;
      };
      const isStranger = (thrown: unknown) =>
        (thrown instanceof library.ResponseBodyError ||
          thrown instanceof library.WWWAuthenticateChallengeError) &&
        thrown.status === 401;
      try {
        const code = library.validateAuthResponse(server, client, new URLSearchParams(query), kept.state);
        const tokens = await exchange(code);
        const claims = library.getValidatedIdTokenClaims(tokens);
        if (claims === undefined || server.userinfo_endpoint === undefined) return { ...claims };
        // Some say there alone what he is called, and in which groups he is.
        const answer = await library.userInfoRequest(server, client, tokens.access_token, options);
        return { ...(await library.processUserInfoResponse(server, client, claims.sub, answer)), ...claims };
      } catch (thrown) {
        if (thrown instanceof CoveyError) throw thrown;
        const cause = thrown as Error;
        if (isStranger(thrown)) {
          throw new CoveyError('failed', `${host} rejected the credentials of client ${client_id}.`, {
            cause,
            hint: 'Ask an admin to correct `login.client` and `login.secretFile` in the settings of each node.',
          });
        }
        const isRefused =
          thrown instanceof library.AuthorizationResponseError || thrown instanceof library.ResponseBodyError;
        const why = isRefused
          ? [thrown.error, thrown.error_description].filter(Boolean).join(', ')
          : cause.message;
        throw new CoveyError('denied', `Sign-in with ${host} failed: ${why}`, {
          cause,
          hint: 'Sign in again. Each attempt can be used only once and expires after a few minutes.',
        });
      }
    },
  };
}

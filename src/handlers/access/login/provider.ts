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
import type { OidcClaims } from '../../../access/login.ts';
import { CoveyError } from '../../../lib/errors.ts';

/** The state that a browser stores during a sign-in, so that any node can finish it. */
interface SignInState {
  state: string;
  nonce: string;
  verifier: string;
}

/** An OpenID Connect identity provider. */
export interface IdentityProvider {
  /**
   * Returns the provider's sign-in URL, which leads back to `redirect`, and the state for the
   * browser to store.
   * @throws CoveyError `unavailable`, or `failed` if the issuer is not an OpenID Connect provider
   */
  begin(redirect: string): Promise<{ url: string; kept: SignInState }>;
  /**
   * Returns the user's claims, given the query string of the redirect from the provider.
   * @throws CoveyError `denied` if it is not a valid response to this sign-in, and the errors of
   * `begin`
   */
  finish(callback: { redirect: string; query: string; kept: SignInState }): Promise<OidcClaims>;
}

/** The total time for all requests to the provider in one step of a sign-in. */
const REQUEST_TIMEOUT_MS = 8_000;
/** How long the provider's discovery document is cached. */
const DISCOVERY_TTL_MS = 60 * 60_000;

type Library = typeof import('oauth4webapi');

/** Creates the provider's client. The OAuth library is loaded on the first sign-in. */
export function createIdentityProvider(settings: {
  issuer: string;
  client: string;
  secret?: string | undefined;
  scopes: string;
  ca?: string | undefined;
}): IdentityProvider {
  const { issuer, client: client_id, secret, scopes, ca } = settings;
  const { host } = new URL(issuer);
  const client = { client_id };
  let discovery: { at: number; server: AuthorizationServer } | undefined;

  /** Replaces `fetch`, which does not accept a custom CA. */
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
      const outgoing = request(url, { method, headers: { ...headers }, ca, signal });
      outgoing.end(body instanceof URLSearchParams ? body.toString() : undefined);
      const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
      const responseHeaders = new Headers();
      for (const [name, value] of Object.entries(response.headers)) responseHeaders.set(name, String(value));
      return new Response(await buffer(response), {
        status: response.statusCode ?? 500,
        headers: responseHeaders,
      });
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

  async function discover(
    library: Library,
    options: HttpRequestOptions<'GET'>,
  ): Promise<AuthorizationServer> {
    if (discovery !== undefined && Date.now() - discovery.at < DISCOVERY_TTL_MS) return discovery.server;
    const url = new URL(issuer);
    try {
      const response = await library.discoveryRequest(url, options);
      const server = await library.processDiscoveryResponse(url, response);
      discovery = { at: Date.now(), server };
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
    const options = { [library.customFetch]: send, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) };
    return { library, options, server: await discover(library, options) };
  }

  /**
   * Returns the client authentication methods to try. A provider accepts only the one that is
   * registered for the client.
   */
  function clientAuthMethods({ None, ClientSecretPost, ClientSecretBasic }: Library): ClientAuth[] {
    return secret === undefined ? [None()] : [ClientSecretPost(secret), ClientSecretBasic(secret)];
  }

  return {
    begin: async (redirect) => {
      const { library, server } = await open();
      const verifier = library.generateRandomCodeVerifier();
      const kept = { state: library.generateRandomState(), nonce: library.generateRandomNonce(), verifier };
      const url = new URL(server.authorization_endpoint ?? issuer);
      const parameters = {
        response_type: 'code',
        client_id,
        redirect_uri: redirect,
        scope: scopes,
        state: kept.state,
        nonce: kept.nonce,
        code_challenge_method: 'S256',
        code_challenge: await library.calculatePKCECodeChallenge(verifier),
      };
      for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
      return { url: url.href, kept };
    },

    finish: async ({ redirect, query, kept }) => {
      const { library, options, server } = await open();
      const exchange = async (code: URLSearchParams): Promise<TokenEndpointResponse> => {
        const [first, ...others] = clientAuthMethods(library);
        const requestTokens = async (auth: ClientAuth) => {
          const args = [server, client, auth, code, redirect, kept.verifier, options] as const;
          const response = await library.authorizationCodeGrantRequest(...args);
          const expected = { expectedNonce: kept.nonce, requireIdToken: true };
          return await library.processAuthorizationCodeResponse(server, client, response, expected);
        };
        let attempt = requestTokens(first as ClientAuth);
        for (const auth of others)
          attempt = attempt.catch((thrown) =>
            isClientRejected(thrown) ? requestTokens(auth) : Promise.reject(thrown),
          );
        return await attempt;
      };
      const isClientRejected = (thrown: unknown) =>
        (thrown instanceof library.ResponseBodyError ||
          thrown instanceof library.WWWAuthenticateChallengeError) &&
        thrown.status === 401;
      try {
        const code = library.validateAuthResponse(server, client, new URLSearchParams(query), kept.state);
        const tokens = await exchange(code);
        const claims = library.getValidatedIdTokenClaims(tokens);
        if (claims === undefined || server.userinfo_endpoint === undefined) return { ...claims };
        // Some providers return the name and the groups only from the userinfo endpoint.
        const response = await library.userInfoRequest(server, client, tokens.access_token, options);
        return {
          ...(await library.processUserInfoResponse(server, client, claims.sub, response)),
          ...claims,
        };
      } catch (thrown) {
        if (thrown instanceof CoveyError) throw thrown;
        const cause = thrown as Error;
        if (isClientRejected(thrown)) {
          throw new CoveyError('failed', `${host} rejected the credentials of client ${client_id}.`, {
            cause,
            hint: 'Ask an admin to correct the settings `login.client` and `login.secret`.',
          });
        }
        const isRefused =
          thrown instanceof library.AuthorizationResponseError || thrown instanceof library.ResponseBodyError;
        const reason = isRefused
          ? [thrown.error, thrown.error_description].filter(Boolean).join(', ')
          : cause.message;
        throw new CoveyError('denied', `Sign-in with ${host} failed: ${reason}`, {
          cause,
          hint: 'Sign in again. Each attempt can be used only once and expires after a few minutes.',
        });
      }
    },
  };
}

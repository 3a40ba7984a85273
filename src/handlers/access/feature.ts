import type { PublicUiHandlers } from '../../ui/request-handler.ts';
import type { Core, Feature } from '../feature.ts';
import type { AuthenticateDelegator } from './automatic-caller.ts';
import { bindUserHandler } from './bindings.ts';
import { createSignInEndpoints } from './login/login.ts';
import { createLoginSessions, type LoginSessions } from './login/sessions.ts';
import { type NodeAccess, startAccess } from './node-access.ts';
import { USER_ACCESS_RULES } from './rules.ts';
import { makeTokenHandler, removeTokenHandler, tokensHandler } from './tokens.ts';
import { removeUserHandler, setUserHandler, usersHandler, whoAmIHandler } from './users.ts';

export interface AccessFeature extends Feature {
  /** Authenticates the callers of the gRPC server and the web UI. */
  admission: Pick<NodeAccess, 'recognise' | 'acceptsTokens' | 'onRightsChanged'>;
  authenticateTokenId: NodeAccess['authenticateTokenId'];
  authenticateDelegator: AuthenticateDelegator;
  allowedNodes: NodeAccess['allowedNodes'];
  /** Returns the web UI's endpoints for single sign-on, with the current settings. */
  signIn: () => PublicUiHandlers;
  signOut: LoginSessions['end'];
}

/** Users, tokens and single sign-on. Waits briefly for Consul to return the current users. */
export async function accessFeature({
  config,
  settings: { login },
  signal,
  consul,
  peers,
  cluster,
}: Core): Promise<AccessFeature> {
  const { kv, logger } = cluster;
  const access = await startAccess({ state: config.state, kv: consul.kv, logger, signal });
  const tokenDeps = { kv, logger, authority: () => peers.tls?.ca ?? '' };
  const sessions = createLoginSessions(tokenDeps);
  let signIn = createSignInEndpoints({ settings: login.get(), access, sessions, logger });
  login.subscribe((settings) => {
    signIn = createSignInEndpoints({ settings, access, sessions, logger });
  });
  return {
    admission: {
      recognise: access.recognise,
      // With single sign-on, the first user arrives before any token exists.
      acceptsTokens: () => login.get().issuer !== undefined || access.acceptsTokens(),
      onRightsChanged: access.onRightsChanged,
    },
    authenticateTokenId: access.authenticateTokenId,
    authenticateDelegator: (delegator) => access.authenticateDelegator(delegator, login.get()),
    allowedNodes: access.allowedNodes,
    signIn: () => signIn,
    signOut: sessions.end,
    rules: USER_ACCESS_RULES,
    handlers: {
      Cluster: {
        WhoAmI: whoAmIHandler(cluster),
        Users: usersHandler(cluster),
        SetUser: setUserHandler(cluster),
        RemoveUser: removeUserHandler(cluster),
        BindUser: bindUserHandler(cluster),
        Tokens: tokensHandler(cluster),
        MakeToken: makeTokenHandler(tokenDeps),
        RemoveToken: removeTokenHandler(cluster),
      },
    },
    // The watches are already running. The task makes the shutdown wait for them.
    tasks: { 'users and tokens': () => access.done },
  };
}

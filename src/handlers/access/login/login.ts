import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import { notAUserError, roleOfGroupAccess } from '../../../access/authenticate.ts';
import {
  accountFromClaims,
  describeGroups,
  groupsFromClaims,
  type OidcClaims,
  siteAccessFromClaims,
  userFromClaims,
} from '../../../access/login.ts';
import type { Config } from '../../../config/schema.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import type { PublicUiHandlers } from '../../../ui/request-handler.ts';
import type { NodeAccess } from '../node-access.ts';
import { createIdentityProvider, type IdentityProvider } from './provider.ts';
import type { LoginSessions } from './sessions.ts';

/** The path on each site to which the identity provider redirects. */
const REDIRECT_PATH = '/signed-in';

const siteSchema = z.object({ site: z.string() });
const finishSchema = z.object({
  site: z.string(),
  query: z.string().max(10_000),
  kept: z.object({ state: z.string().min(1), nonce: z.string().min(1), verifier: z.string().min(1) }),
});

/**
 * Creates the endpoints for signing in with the configured identity provider. A user who signs in
 * there receives a token. The browser stores the state of the sign-in, so any node can finish it.
 */
export function createSignInEndpoints(deps: {
  settings: Config['login'];
  access: Pick<NodeAccess, 'authenticateSignedIn'>;
  sessions: Pick<LoginSessions, 'bind' | 'begin'>;
  logger: Pick<Logger, 'error' | 'warn' | 'info'>;
}): PublicUiHandlers {
  const { settings, access, sessions, logger } = deps;
  const { issuer, client = '', sites, scopes, session } = settings;
  if (issuer === undefined) return { 'sign-in/ways': async () => ({ sites: [] }) };
  const { host } = new URL(issuer);
  let provider: Promise<IdentityProvider> | undefined;

  async function loadProvider(): Promise<IdentityProvider> {
    const [secret = settings.secret, ca] = await Promise.all(
      [settings.secretFile, settings.ca].map(readSettingFile),
    );
    return createIdentityProvider({ issuer: issuer ?? '', client, secret: secret?.trim(), scopes, ca });
  }

  function getProvider(): Promise<IdentityProvider> {
    provider ??= loadProvider();
    provider.catch((thrown) => {
      provider = undefined;
      logger.error(`Cannot set up sign-in with ${host}: ${asCoveyError(thrown).message}`);
    });
    return provider;
  }

  /** @throws CoveyError `refused` if the site is not listed in `login.sites` */
  function redirectUrlOf(site: string): string {
    if (sites.includes(site)) return `${site}${REDIRECT_PATH}`;
    throw new CoveyError('refused', `Sign-in with ${host} is not enabled for ${site}.`, {
      hint: `Open ${sites.join(' or ')}. The setting \`login.sites\` lists the allowed addresses.`,
    });
  }

  /** Returns the token of a new session. */
  async function startSession(claims: OidcClaims, signal: AbortSignal): Promise<string> {
    const { name: claimed, role } = userFromClaims(claims, settings);
    const granted = { ...(role && { role }), ...siteAccessFromClaims(claims, settings) };
    // A blocked user is bound too, so that a later rename at the provider does not lift the block.
    const identity = { account: accountFromClaims(claims), name: claimed, role, sites: granted.sites };
    const binding = await sessions.bind({ ...identity, groups: groupsFromClaims(claims, settings) }, signal);
    if (binding === undefined) throw withGroups(notAUserError(claimed), claims);
    try {
      const { user: name } = access.authenticateSignedIn({ ...granted, name: binding.name });
      return await sessions.begin(
        { name, claims: granted, binding, by: host, milliseconds: session },
        signal,
      );
    } catch (thrown) {
      const error = asCoveyError(thrown);
      throw roleOfGroupAccess(granted) === undefined && error.code === 'denied'
        ? withGroups(error, claims)
        : error;
    }
  }

  /** Without a role, the cause is often a group name that `login.roles` spells differently. */
  function withGroups(error: CoveyError, claims: OidcClaims): CoveyError {
    if (Object.keys(settings.roles).length === 0) return error;
    // The message is that of `authenticateSignedIn`.
    return new CoveyError(error.code, error.message, {
      hint: `${error.hint} ${describeGroups(claims, settings)}`,
    });
  }

  return {
    'sign-in/ways': async () => ({ provider: host, sites }),
    'sign-in/begin': async (request) => {
      const redirect = redirectUrlOf(siteSchema.parse(request).site);
      return await (await getProvider()).begin(redirect);
    },
    'sign-in/finish': async (request, signal) => {
      const { site, ...callback } = finishSchema.parse(request);
      const redirect = redirectUrlOf(site);
      const claims = await (await getProvider()).finish({ redirect, ...callback });
      const logged = {
        subject: claims.sub,
        name: claims[settings.user],
        groups: describeGroups(claims, settings),
      };
      try {
        const token = await startSession(claims, signal);
        logger.info(logged, 'A sign-in was accepted');
        return { token };
      } catch (thrown) {
        logger.warn(logged, `A sign-in failed: ${asCoveyError(thrown).message}`);
        throw thrown;
      }
    },
  };
}

async function readSettingFile(file: string | undefined): Promise<string | undefined> {
  if (file === undefined) return undefined;
  try {
    return await readFile(file, 'utf8');
  } catch (cause) {
    throw new CoveyError(
      'invalid',
      `Cannot read a file of the \`login\` settings: ${(cause as Error).message}`,
      {
        cause,
        hint: 'Create the file, or correct `login.secretFile` and `login.ca`.',
      },
    );
  }
}

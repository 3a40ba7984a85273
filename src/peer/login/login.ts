import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import { accountIn, type Claims, describeGroups, personIn } from '../../access/login.ts';
import { notAUser } from '../../access/recognise.ts';
import type { Config } from '../../config/schema.ts';
import type { Sessions } from '../../handlers/access/sessions.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Guests } from '../../ui/answers.ts';
import type { NodeAccess } from '../access.ts';
import { createProvider, type Provider } from './provider.ts';

/** Where the provider leads back to, on each site. */
const PLACE = '/signed-in';

const siteSchema = z.object({ site: z.string() });
const finishSchema = z.object({
  site: z.string(),
  query: z.string().max(10_000),
  kept: z.object({ state: z.string().min(1), nonce: z.string().min(1), verifier: z.string().min(1) }),
});

/**
 * Lets people in by the provider of logins that the settings name: who has signed in there gets a
 * token. The browser keeps what belongs to his try, so another node may end it.
 */
export function createLogin(deps: {
  settings: Config['login'];
  access: Pick<NodeAccess, 'named'>;
  sessions: Pick<Sessions, 'bind' | 'begin'>;
  logger: Pick<Logger, 'error' | 'warn' | 'info'>;
}): Guests {
  const { settings, access, sessions, logger } = deps;
  const { issuer, client = '', sites, scopes, session } = settings;
  if (issuer === undefined) return { 'sign-in/ways': async () => ({ sites: [] }) };
  const { host } = new URL(issuer);
  let provider: Promise<Provider> | undefined;

  async function open(): Promise<Provider> {
    const [secret = settings.secret, ca] = await Promise.all([settings.secretFile, settings.ca].map(read));
    return createProvider({ issuer: issuer ?? '', client, secret: secret?.trim(), scopes, ca });
  }

  function provided(): Promise<Provider> {
    provider ??= open();
    provider.catch((thrown) => {
      provider = undefined;
      logger.error(`Cannot set up sign-in with ${host}: ${asCoveyError(thrown).message}`);
    });
    return provider;
  }

  /** @throws CoveyError `refused` for a site of somebody else */
  function redirectTo(site: string): string {
    if (sites.includes(site)) return `${site}${PLACE}`;
    throw new CoveyError('refused', `Sign-in with ${host} is not enabled for ${site}.`, {
      hint: `Open ${sites.join(' or ')}. The setting \`login.sites\` lists the allowed addresses.`,
    });
  }

  /** Returns the token of a new session. */
  async function startSession(claims: Claims, signal: AbortSignal): Promise<string> {
    const { name: claimed, role } = personIn(claims, settings);
    // A blocked user is bound too, so that a later rename at the provider does not lift the block.
    const binding = await sessions.bind({ account: accountIn(claims), name: claimed, role }, signal);
    if (binding === undefined) throw withGroups(notAUser(claimed), claims);
    try {
      const { user: name } = access.named({ name: binding.name, role });
      return await sessions.begin({ name, role, binding, by: host, milliseconds: session }, signal);
    } catch (thrown) {
      const error = asCoveyError(thrown);
      throw role === undefined && error.code === 'denied' ? withGroups(error, claims) : error;
    }
  }

  /** Without a role, the cause is often a group name that `login.roles` spells differently. */
  function withGroups(error: CoveyError, claims: Claims): CoveyError {
    if (Object.keys(settings.roles).length === 0) return error;
    // The message is that of recogniseNamed.
    return new CoveyError(error.code, error.message, {
      hint: `${error.hint} ${describeGroups(claims, settings)}`,
    });
  }

  return {
    'sign-in/ways': async () => ({ provider: host, sites }),
    'sign-in/begin': async (request) => {
      const redirect = redirectTo(siteSchema.parse(request).site);
      return await (await provided()).begin(redirect);
    },
    'sign-in/finish': async (request, signal) => {
      const { site, ...answer } = finishSchema.parse(request);
      const redirect = redirectTo(site);
      const claims = await (await provided()).finish({ redirect, ...answer });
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

async function read(file: string | undefined): Promise<string | undefined> {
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

// Keeps a new app from a template private until its owner has finished its setup.
import type { UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { hasSeveralHosts } from '../../lib/site-hosts.ts';
import { readProgressWarning } from '../../lib/warnings.ts';
import { EVERY_SITE } from '../../render/protection.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { FailedStartError } from '../containers/failed-start-hint.ts';
import { print, printWrapped } from '../output.ts';
import { askYesOrNo, type Prompt } from '../prompt.ts';
import type { CliSession } from '../session.ts';
import { deployWithSettings, printLocalWarnings, requestUpPlan, type UpDeployOptions } from './deploy.ts';
import { printSiteLogin, readSiteAccess } from './site-access.ts';

const RISK =
  'Many apps make their first visitor the administrator, and public certificate logs reveal each new domain.';

/** Returns the note for an installation that cannot ask whether to protect the sites. */
export const publicInstallNote = (app: string): string =>
  `note: ${app} is public from its start. ${RISK} To keep it private until you run \`covey domain unprotect ${app}\`, install it with \`--protect '*'\`.`;

/** Asks whether to protect the sites of a new app. Returns false without a question if it has none. */
export async function askForSetupProtection(
  session: CliSession,
  request: UpRequest,
  prompt: Prompt,
): Promise<boolean> {
  // This plan has no protection, so it also rejects a proxy label without which the app must not be opened.
  const summary = (await requestUpPlan(session, request))?.plan.summary;
  // Only `dns` has the hosts of a CADDYFILE.
  if (!summary?.sites.length && !summary?.dns.length) return false;
  printWrapped(`\n${RISK}`);
  return await askYesOrNo(prompt, `Protect ${request.app} with a password until you have set it up?`, true);
}

/**
 * Deploys a new app whose sites are all private, and prints their password. Its first record requires
 * covey's sign-in, so no site is ever public. A password then replaces the sign-in, which needs a token.
 * Returns true if the app was deployed.
 */
export async function deployPrivately(
  session: CliSession,
  request: UpRequest,
  options: UpDeployOptions,
): Promise<boolean> {
  const { app = '', protect = [] } = request;
  const isDeployed = await deployWithSettings(
    session,
    { ...request, protect: [...protect, EVERY_SITE] },
    { ...options, reportedSites: protect },
  ).catch((thrown: unknown) => Promise.reject(withProtectionHint(thrown, app)));
  if (!isDeployed) return false;
  const access = await readSiteAccess({}, session.signal);
  try {
    const change = { app, ...access, wait: true };
    const stream = session.connection.stream(clusterMethods.Protect, change, { signal: session.signal });
    const warnings = (await Array.fromAsync(stream)).flatMap((each) => readProgressWarning(each) ?? []);
    printLocalWarnings(session, app, warnings);
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    throw new CoveyError(
      code,
      joinSentences([`${app} is installed and private, but has no password.`, message]),
      {
        cause: thrown,
        hint: `Run \`covey domain protect ${app}\` to get one, and \`covey domain unprotect ${app}\` after the setup.`,
      },
    );
  }
  print(`\n${app} is private. Your browser first asks for this login:`);
  printSiteLogin(access, {}, session);
  return true;
}

/** Returns the last lines of a private installation. */
export async function openingLines(
  { connection, signal }: CliSession,
  { app = '', protect = [] }: UpRequest,
): Promise<string[]> {
  const { urls } = await connection
    .call(clusterMethods.Settings, { app }, { signal })
    // The installation has succeeded, so this must not fail the command.
    .catch(() => ({ urls: [] }));
  // The sites that the user has protected must stay private.
  const [site, blockedCalls] =
    protect.length > 0
      ? [` '${EVERY_SITE}'`, 'calls from the app to its own domains']
      : ['', "the app's calls to its own domains via another node, a proxy or a NAT"];
  return [
    '',
    `The protection also blocks mobile apps, webhooks, and ${blockedCalls}.`,
    ...(hasSeveralHosts(urls)
      ? ["A page on one of the app's hosts can call another one only with cookies (CORS)."]
      : []),
    'When you have finished the setup, or if it needs one of these, open the app to everyone:',
    `  covey domain unprotect ${app}${site}`,
  ];
}

function withProtectionHint(thrown: unknown, app: string): unknown {
  if (!(thrown instanceof FailedStartError)) return thrown;
  const advice = `If ${app} calls its own domain while it starts, the protection may have blocked that. Run this command again, and decline the password.`;
  return new CoveyError(thrown.code, thrown.message, { cause: thrown, hint: `${thrown.hint} ${advice}` });
}

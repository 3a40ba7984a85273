// Keeps a new app from a template private until its owner has finished its setup.
import type { UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { hasSeveralHosts } from '../../lib/site-hosts.ts';
import { readProgressWarning } from '../../lib/warnings.ts';
import { EVERY_SITE } from '../../render/protection.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { FailedStartError } from '../containers/failed-start-hint.ts';
import { printWrapped } from '../output.ts';
import { askYesOrNo, type Prompt } from '../prompt.ts';
import type { CliSession } from '../session.ts';
import {
  deployWithSettings,
  printLocalWarnings,
  printNote,
  requestUpPlan,
  type UpDeployOptions,
} from './deploy.ts';
import { printSiteLogin, readSiteAccess } from './site-access.ts';

const RISK =
  'Many apps make their first visitor the administrator, and public certificate logs reveal each new domain.';

/** `ports`: the app has no site, so it is private without a password. The peer keeps its ports closed. */
type SetupAccess = 'public' | 'password' | 'ports';

/** Returns how a new app is kept private. Without a prompt, it always is. */
export async function chooseSetupAccess(
  session: CliSession,
  request: UpRequest,
  prompt: Prompt | undefined,
): Promise<SetupAccess> {
  // This plan requests no protection, so it also rejects a proxy label without which the app must not be opened.
  const summary = (await requestUpPlan(session, request))?.plan.summary;
  // Only `dns` has the hosts of a CADDYFILE.
  const access = summary?.sites.length || summary?.dns.length ? 'password' : 'ports';
  if (prompt === undefined || (access === 'ports' && !summary?.ports.length)) return access;
  printWrapped(`
${RISK}`);
  const question =
    access === 'password'
      ? `Protect ${request.app} with a password until you have set it up?`
      : `Keep the ports of ${request.app} closed until you have set it up?`;
  return (await askYesOrNo(prompt, question, true)) ? access : 'public';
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
    // The addresses of `--protect-from` are meant only for the sites and ports that the user has named.
    const change = { app, ...access, replace: true, wait: true };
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
  printNote(session, `\n${app} is private. Your browser first asks for this login:`);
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
  const advice = `If ${app} calls its own domain while it starts, the protection may have blocked that. To install it as a public app, run this command again with \`--open '${EVERY_SITE}'\`.`;
  return new CoveyError(thrown.code, thrown.message, { cause: thrown, hint: `${thrown.hint} ${advice}` });
}

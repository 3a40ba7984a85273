import type { Command } from 'commander';
import { parseProtectedSite } from '../../app/protection.ts';
import { CoveyError } from '../../lib/errors.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { listApps } from '../names/resolve.ts';
import { collectRepeatedOption } from '../options.ts';
import { print } from '../output.ts';
import type { CliSession } from '../session.ts';
import { printSiteLogin } from './site-access.ts';

export interface LabelFlags {
  protect?: string[];
  ignoreLabel?: string[];
}

/** Adds the flags that decide about proxy labels that covey cannot apply. */
export function addLabelFlags(command: Command): Command {
  return command
    .option('--protect <site>', "require covey's sign-in at HOST[/PATH] (repeatable)", collectRepeatedOption)
    .option(
      '--ignore-label <name>',
      'serve the sites without this proxy label; "" for none (repeatable)',
      collectRepeatedOption,
    );
}

/** Returns the fields of an `Up` request for these flags. Errors: `invalid`. */
export const labelChangesOf = (flags: LabelFlags): { protect?: string[]; ignoreLabels?: string[] } => ({
  ...(flags.protect && { protect: flags.protect.map(parseProtectedSite) }),
  ...(flags.ignoreLabel && { ignoreLabels: flags.ignoreLabel }),
});

/**
 * Prints how to open the sites of `--protect`. A tenant does not see the nodes' versions, so this
 * also checks that the peer has stored the rules.
 * @throws CoveyError `failed`
 */
export async function reportProtectedSites(
  session: CliSession,
  app: string,
  sites: readonly string[] = [],
): Promise<void> {
  if (sites.length === 0) return;
  const { protections = [] } = (await listApps(session)).find(({ name }) => name === app) ?? {};
  const commandFor = (site: string) => `\`covey domain protect ${app} ${shellQuote(site)}\``;
  const open = sites.filter((site) => !protections.some((rule) => rule.site === site));
  if (open.length > 0)
    throw new CoveyError('failed', `${app} is deployed, but the peer has not protected ${open.join(', ')}.`, {
      hint: `Run ${open.map(commandFor).join(' and ')}.`,
    });
  const withSignIn = protections.filter(({ site, method }) => sites.includes(site) && method === 'sign-in');
  if (withSignIn.length === 0 || session.json) return;
  for (const { site } of withSignIn)
    print(`${site} requires covey's sign-in. To use a password instead, run ${commandFor(site)}.`);
  printSiteLogin({ access: 'sign-in', password: '' }, {}, session);
}

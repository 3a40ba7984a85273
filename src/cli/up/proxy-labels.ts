import { parseClientAddresses } from '../../app/client-addresses.ts';
import { parseEntranceNames } from '../../app/entrances/names.ts';
import { assertProtectFlagsComplete, parseProtectedPort, parseProtectedSite } from '../../app/protection.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { listApps } from '../names/resolve.ts';
import { print } from '../output.ts';
import type { CliSession } from '../session.ts';
import { printSiteLogin, protectedTargetOf } from './site-access.ts';

export interface LabelFlags {
  protect?: string[];
  protectFrom?: string[];
  ignoreLabel?: string[];
  open?: string[];
}

export type LabelChanges = Omit<LabelFlags, 'ignoreLabel'> & { ignoreLabels?: string[] };

/** Returns the fields of an `Up` request for these flags. Errors: `invalid`. */
export function labelChangesOf(flags: LabelFlags): LabelChanges {
  assertProtectFlagsComplete(flags.protect ?? [], flags.protectFrom ?? []);
  const parseTarget = (text: string) => parseProtectedPort(text)?.toString() ?? parseProtectedSite(text);
  return {
    ...(flags.protect && { protect: flags.protect.map(parseTarget) }),
    ...(flags.protectFrom && { protectFrom: parseClientAddresses(flags.protectFrom) }),
    ...(flags.ignoreLabel && { ignoreLabels: flags.ignoreLabel }),
    ...(flags.open && { open: parseEntranceNames(flags.open) }),
  };
}

/** Prints how to open the sites of `--protect`. */
export async function reportProtectedSites(
  session: CliSession,
  app: string,
  sites: readonly string[] = [],
  from: readonly string[] = [],
): Promise<void> {
  if (sites.length === 0 || session.json) return;
  const { protections = [] } = (await listApps(session)).find(({ name }) => name === app) ?? {};
  const fromFlags = from.map((entry) => ` --from ${shellQuote(entry)}`).join('');
  const commandFor = (site: string) => `\`covey domain protect ${app} ${shellQuote(site)}${fromFlags}\``;
  const rules = protections.filter((rule) => sites.includes(protectedTargetOf(rule)));
  const withSignIn = rules.filter((rule) => rule.method === 'sign-in' && rule.from.length === 0);
  if (withSignIn.length === 0) return;
  for (const { site } of withSignIn)
    print(`${site} requires covey's sign-in. To use a password instead, run ${commandFor(site)}.`);
  printSiteLogin({ access: 'sign-in', password: '' }, {}, session);
}

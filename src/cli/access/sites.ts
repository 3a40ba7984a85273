import type { Command } from 'commander';
import { collectRepeatedOption } from '../options.ts';

/** The flags of a user that concern protected sites. */
export interface SiteOptions {
  site?: string[];
  email?: string;
}

export const addSiteOptions = (command: Command): Command =>
  command
    .option(
      '--site <site>',
      'let a site user open this protected site, as HOST, HOST/PATH or "*.DOMAIN" (repeatable)',
      collectRepeatedOption,
    )
    .option('--email <address>', 'pass this address to the protected sites that the user opens');

/** Returns the labeled rows that show a user's sites and email address, if they have any. */
export function siteRows({
  sites,
  email,
}: {
  sites: readonly string[];
  email?: string | undefined;
}): [string, string][] {
  const rows: [string, string][] = [
    ['sites', sites.join(', ')],
    ['email', email ?? ''],
  ];
  return rows.filter(([, value]) => value !== '');
}

import { randomBytes } from 'node:crypto';
import { type Command, Option } from 'commander';
import type { SiteProtection__Output as SiteProtection } from '../../generated/covey/v1/SiteProtection.ts';
import { SITE_LOGIN_NAME } from '../../lib/site-login.ts';
import { print, printJson } from '../output.ts';
import { readSecretValue } from '../secrets/value.ts';
import type { CliSession } from '../session.ts';

export interface SiteAccessFlags {
  signIn?: boolean;
  password?: boolean;
  askPassword?: boolean;
}

/** Who may open a site, as the fields of a request. */
export interface RequestedSiteAccess {
  access: string;
  password: string;
}

/** Adds the flags that choose how a site is protected. */
export function addSiteAccessFlags(command: Command): Command {
  return command
    .addOption(
      new Option('--sign-in', "require covey's sign-in, as a user who may read the app").conflicts([
        'password',
        'askPassword',
      ]),
    )
    .option('--password', 'require a password, which covey generates and prints once')
    .option('--ask-password', 'require a password, which covey reads from a prompt or standard input');
}

/** Returns the access that the flags request. The default is a generated password. */
export async function readSiteAccess(
  { signIn, askPassword }: SiteAccessFlags,
  signal: AbortSignal,
): Promise<RequestedSiteAccess> {
  if (signIn) return { access: 'sign-in', password: '' };
  if (askPassword) {
    const hint = 'Pipe the password in, or use `--password` to have one generated.';
    const entered = await readSecretValue('Password: ', { trim: true, hint }, signal);
    return { access: 'password', password: entered.toString() };
  }
  return { access: 'password', password: randomBytes(12).toString('hex') };
}

/** Prints how to sign in, with the password if covey has generated it. */
export function printSiteLogin(
  { access, password }: RequestedSiteAccess,
  { askPassword }: SiteAccessFlags,
  { json }: Pick<CliSession, 'json'>,
): void {
  const isGenerated = password !== '' && !askPassword;
  if (json) {
    printJson({ login: { method: access, user: SITE_LOGIN_NAME, ...(isGenerated && { password }) } });
    return;
  }
  print(`User name: ${SITE_LOGIN_NAME}`);
  if (isGenerated)
    print(`Password:  ${password}\ncovey stores only a hash, so it cannot show the password again.`);
  else if (access === 'password') print("Password:  the site's password");
  else print('Password:  your covey token (an admin creates one with `covey user token add USER`)');
}

/** Returns the site or the port of a rule, as `covey domain protect` accepts it. */
export const protectedTargetOf = ({ site, port }: SiteProtection): string => (port ? String(port) : site);

/** Returns who is admitted. Examples: `password`, `only office`, `office, or sign-in`, `office and sign-in`. */
function accessText({ method, from = [], requiresBoth }: SiteProtection): string {
  if (method === 'addresses') return `only ${from.join(', ')}`;
  return from.length === 0 ? method : `${from.join(', ')}${requiresBoth ? ' and' : ', or'} ${method}`;
}

/** Example: `all sites (sign-in), shop.example.com/admin (password), port 5432 (only office)`. */
export const protectionsText = (protections: readonly SiteProtection[] = []): string =>
  protections
    .map((rule) => {
      const target = rule.port ? `port ${rule.port}` : rule.site === '*' ? 'all sites' : rule.site;
      const isException = rule.exception && rule.method !== 'public';
      return `${target} (${accessText(rule)}${isException ? ', as an exception' : ''})`;
    })
    .join(', ');

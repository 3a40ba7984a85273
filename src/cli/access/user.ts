import { Command, Option } from 'commander';
import { ROLES } from '../../access/people.ts';
import type { BindUserReply__Output as BindUserReply } from '../../generated/covey/v1/BindUserReply.ts';
import type { LoginBinding__Output as LoginBinding } from '../../generated/covey/v1/LoginBinding.ts';
import type { RemoveUserReply__Output as RemoveUserReply } from '../../generated/covey/v1/RemoveUserReply.ts';
import type { User__Output as User } from '../../generated/covey/v1/User.ts';
import type { UsersReply__Output as UsersReply } from '../../generated/covey/v1/UsersReply.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { formatTable, formatTitledList, formatUtcTime, print, printJson, sanitizeLine } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import {
  addLimitOptions,
  alignLabeledRows,
  applyLimitOptions,
  limitRows,
  type TenantLimitOptions,
} from './limits.ts';
import { addSiteOptions, type SiteOptions, siteRows } from './sites.ts';

type Options = TenantLimitOptions & SiteOptions & { role?: string };

const addUserOptions = (command: Command): Command => addLimitOptions(addSiteOptions(command));

const roleOption = () =>
  new Option('--role <role>', "set the user's role; see docs/guides/access.md").choices(ROLES);

const help = `
An operator certificate grants the admin role, unless a user with the name in
the certificate exists. A node's own certificate always has full access.

Example:
  covey user list`;

const setHelp = `
Settings that you omit do not change. A repeatable option replaces the entire
list. The value \`none\` clears a setting: it removes a numeric limit, resets the
runtime, removes the email address, and allows no repositories, domains or
ports.

Example:
  covey user set agency --apps 10 --disk none`;

export function userCommand(): Command {
  const command = new Command('user').description('manage users and their tokens').addHelpText('after', help);
  addUserOptions(
    command
      .command('add')
      .description('create a user')
      .addHelpText(
        'after',
        '\nExamples:\n  covey user add anna --role viewer' +
          '\n  covey user add ben --role site-user --site wiki.example.com --email ben@example.com' +
          "\n  covey user add agency --role tenant --repo 'git.example.com/agency/*' --domain '*.agency.example' --apps 5 --memory 4G",
      )
      .argument('<name>', 'name of the user; must match the name in their certificate, if they have one')
      .addOption(roleOption().makeOptionMandatory()),
  ).action(async (name: string, options: Options, subcommand: Command) => {
    await updateUser(subcommand, name, (current) => {
      if (current === undefined) return toUserSpec(options, undefined);
      throw new CoveyError('conflict', `User ${name} already exists.`, {
        hint: `Run \`covey user set ${name} --role ROLE\` to change the role.`,
      });
    });
  });
  addUserOptions(
    command
      .command('set')
      .description("change a user's role, sites or limits")
      .addHelpText('after', setHelp)
      .argument('<name>', 'name of the user')
      .addOption(roleOption()),
  ).action(async (name: string, options: Options, subcommand: Command) => {
    await updateUser(subcommand, name, (current) => toUserSpec(options, current ?? throwUnknownUser(name)));
  });
  command
    .command('list')
    .description('list the users')
    .addHelpText('after', '\nExample:\n  covey user list')
    .action(async (_: object, subcommand: Command) => {
      await callAndPrint(subcommand, clusterMethods.Users, {}, usersText);
    });
  command
    .command('show')
    .description("show a user's role, limits and usage")
    .addHelpText('after', '\nExample:\n  covey user show agency')
    .argument('<name>', 'name of the user')
    .action(async (name: string, _: object, subcommand: Command) => {
      await withPeer(subcommand, async (session) =>
        printUser((await findUser(name, session)) ?? throwUnknownUser(name), session),
      );
    });
  command
    .command('remove')
    .description('remove a user and their tokens; their apps keep running')
    .addHelpText('after', '\nExample:\n  covey user remove agency')
    .argument('<name>', 'name of the user')
    .action(async (name: string, _: object, subcommand: Command) => {
      await callAndPrint(subcommand, clusterMethods.RemoveUser, { name }, removedText);
    });
  command
    .command('block')
    .description("block a user's certificate and tokens on all nodes, and cancel their calls")
    .addHelpText('after', '\nExample:\n  covey user block anna')
    .argument('<name>', 'name of the user, or the name in a lost certificate')
    .action(async (name: string, _: object, subcommand: Command) => {
      // A certificate without a user grants the admin role, which applies again after an unblock.
      await updateUser(subcommand, name, (current) => ({ ...(current ?? { role: 'admin' }), blocked: true }));
    });
  command
    .command('unblock')
    .description('unblock a user')
    .addHelpText('after', '\nExample:\n  covey user unblock anna')
    .argument('<name>', 'name of the user')
    .action(async (name: string, _: object, subcommand: Command) => {
      await updateUser(subcommand, name, (current) => ({
        ...(current ?? throwUnknownUser(name)),
        blocked: false,
      }));
    });
  command
    .command('bind')
    .description('set which account of the OpenID Connect provider may sign in under a name')
    .addHelpText('after', '\nExamples:\n  covey user bind bob --next\n  covey user bind ci --disable')
    .argument('<name>', 'name of a user, or of a person whose role comes from their groups')
    .option('--subject <sub>', 'bind the account with this "sub" claim; a denied sign-in shows it')
    .option('--next', 'bind the next account that signs in under the name')
    .option('--disable', 'allow no account to sign in under the name; tokens and certificates stay valid')
    .action(
      async (
        name: string,
        options: { subject?: string; next?: true; disable?: true },
        subcommand: Command,
      ) => {
        await callAndPrint(subcommand, clusterMethods.BindUser, { name, ...options }, boundText);
      },
    );
  return command;
}

function throwUnknownUser(name: string): never {
  throw new CoveyError('not-found', `There is no user ${name}.`, {
    hint: 'Run `covey user list` to list the users.',
  });
}

async function findUser(name: string, { connection, signal }: CliSession): Promise<User | undefined> {
  const { users } = await connection.call(clusterMethods.Users, {}, { signal });
  return users.find((each) => each.name === name);
}

type UserSpec = Pick<User, 'role'> & Partial<Pick<User, 'limits' | 'blocked' | 'sites' | 'email'>>;

function toUserSpec(options: Options, current: User | undefined): UserSpec {
  const { role: roleName = current?.role ?? '' } = options;
  const { role: _, site: sites = [], email, ...limits } = options;
  if (sites.includes('none'))
    throw new CoveyError('invalid', 'A site user needs at least one site.', {
      hint: 'To deny all sites, block or remove the user.',
    });
  const isTenant = roleName === 'tenant' || Object.keys(limits).length > 0;
  return {
    role: roleName,
    blocked: current?.blocked ?? false,
    sites,
    ...(email !== undefined && { email: email === 'none' ? '' : email }),
    // The peer rejects limits for roles other than tenant, so they are sent if the user set any.
    limits: isTenant ? (applyLimitOptions(limits, current?.limits) as User['limits']) : null,
  };
}

/**
 * Reads the user, applies `update` and saves the result. The peer rejects the write if the user has
 * changed in between.
 */
async function updateUser(
  command: Command,
  name: string,
  update: (current: User | undefined) => UserSpec,
): Promise<void> {
  await withPeer(command, async (session) => {
    const current = await findUser(name, session);
    const { role: roleName, limits = null, blocked = false, sites = [], email } = update(current);
    const siteFields = { sites, ...(email !== undefined && { email }) };
    const updated = {
      name,
      role: roleName,
      limits,
      blocked,
      ...siteFields,
      generation: current?.generation ?? 0,
    };
    const { connection, signal } = session;
    const { user: saved } = await connection.call(clusterMethods.SetUser, { user: updated }, { signal });
    if (saved)
      printUser(
        { ...saved, apps: current?.apps ?? [], tokens: current?.tokens ?? 0, login: current?.login ?? null },
        session,
      );
  });
}

function printUser(account: User, { json }: CliSession): void {
  if (json) printJson(account);
  else print(userText(account));
}

function userText(account: User): string {
  const { name, role: roleName, blocked, limits, apps, use, tokens, error } = account;
  if (error !== '') return sanitizeLine(`User ${name} is denied access: ${error}`);
  const title = `${sanitizeLine(name)}: ${sanitizeLine(roleName)}${blocked ? ', blocked' : ''}`;
  const rows = limits ? limitRows(limits, apps, use) : [];
  const extraRows: [string, string][] = [['tokens', String(tokens)]];
  if (account.login) extraRows.push(['login', loginText(account.login)]);
  if (apps.length > 0) extraRows.push(['owns', apps.join(', ')]);
  return formatTitledList(title, alignLabeledRows([...rows, ...siteRows(account), ...extraRows]));
}

function loginText({ issuer, subject, disabled }: LoginBinding): string {
  return disabled ? 'disabled' : sanitizeLine(`account ${subject}${issuer && ` at ${issuer}`}`);
}

function boundText({ name, login, sessions }: BindUserReply): string {
  const bound = login ? loginText(login) : 'the next account that signs in under this name';
  return `Login of ${sanitizeLine(name)}: ${bound}. Sessions revoked: ${sessions.length}.`;
}

function usersText({ users }: UsersReply): string {
  const rows = users.map((each) => [
    each.name,
    each.error === '' ? each.role : 'unreadable',
    each.blocked ? 'blocked' : '-',
    String(each.apps.length),
    String(each.tokens),
    each.by || '-',
    formatUtcTime(each.since),
  ]);
  const emptyText = 'No users. Anyone with an operator certificate is an admin.';
  return formatTable(['USER', 'ROLE', 'STATE', 'APPS', 'TOKENS', 'BY', 'SINCE'], rows, emptyText);
}

function removedText({ name, apps, tokens }: RemoveUserReply): string {
  const lines = [
    `Removed user ${name}. Their certificate is no longer accepted. Tokens revoked: ${tokens.length}.`,
    ...(apps.length > 0
      ? [`Their apps keep running, and operators must now manage them: ${apps.join(', ')}`]
      : []),
  ];
  return lines.map(sanitizeLine).join('\n');
}

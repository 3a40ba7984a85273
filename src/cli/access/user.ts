import { Command, Option } from 'commander';
import { ROLES } from '../../access/people.ts';
import type { BindUserReply__Output as BindUserReply } from '../../generated/covey/v1/BindUserReply.ts';
import type { LoginBinding__Output as LoginBinding } from '../../generated/covey/v1/LoginBinding.ts';
import type { RemoveUserReply__Output as RemoveUserReply } from '../../generated/covey/v1/RemoveUserReply.ts';
import type { User__Output as User } from '../../generated/covey/v1/User.ts';
import type { UsersReply__Output as UsersReply } from '../../generated/covey/v1/UsersReply.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { ask } from '../ask.ts';
import { listed, plain, print, printJson, table, time } from '../output.ts';
import { type Session, withPeer } from '../session.ts';
import { addLimitOptions, aligned, changedLimits, type LimitOptions, limitRows } from './limits.ts';

type Options = LimitOptions & { role?: string };

const role = () =>
  new Option('--role <role>', "set the user's role; see docs/guides/access.md").choices(ROLES);

const help = `
An operator certificate grants the admin role, unless a user with the name in
the certificate exists. A node's own certificate always has full access.

Example:
  covey user list`;

const setHelp = `
Settings that you omit do not change. A repeatable option replaces the entire
list. The value \`none\` clears a setting: it removes a numeric limit, resets the
runtime, and allows no repositories, domains or ports.

Example:
  covey user set agency --apps 10 --disk none`;

export function user(): Command {
  const command = new Command('user')
    .description('manage users, roles and tenant limits')
    .addHelpText('after', help);
  addLimitOptions(
    command
      .command('add')
      .description('create a user')
      .addHelpText(
        'after',
        '\nExamples:\n  covey user add anna --role viewer' +
          "\n  covey user add agency --role tenant --repo 'git.example.com/agency/*' --domain '*.agency.example' --apps 5 --memory 4G",
      )
      .argument('<name>', 'name of the user; must match the name in their certificate, if they have one')
      .addOption(role().makeOptionMandatory()),
  ).action(async (name: string, options: Options, own: Command) => {
    await change(own, name, (before) => {
      if (before === undefined) return wanted(options, undefined);
      throw new CoveyError('conflict', `User ${name} already exists.`, {
        hint: `Run \`covey user set ${name}\` to change the user.`,
      });
    });
  });
  addLimitOptions(
    command
      .command('set')
      .description("change a user's role or limits")
      .addHelpText('after', setHelp)
      .argument('<name>', 'name of the user')
      .addOption(role()),
  ).action(async (name: string, options: Options, own: Command) => {
    await change(own, name, (before) => wanted(options, before ?? missing(name)));
  });
  command
    .command('list')
    .description('list the users')
    .addHelpText('after', '\nExample:\n  covey user list')
    .action(async (_: object, own: Command) => {
      await ask(own, clusterMethods.Users, {}, usersText);
    });
  command
    .command('show')
    .description("show a user's role, limits and usage")
    .addHelpText('after', '\nExample:\n  covey user show agency')
    .argument('<name>', 'name of the user')
    .action(async (name: string, _: object, own: Command) => {
      await withPeer(own, async (session) => show((await find(name, session)) ?? missing(name), session));
    });
  command
    .command('remove')
    .description('remove a user and their tokens; their apps keep running')
    .addHelpText('after', '\nExample:\n  covey user remove agency')
    .argument('<name>', 'name of the user')
    .action(async (name: string, _: object, own: Command) => {
      await ask(own, clusterMethods.RemoveUser, { name }, removedText);
    });
  command
    .command('block')
    .description("block a user's certificate and tokens on all nodes, and cancel their calls")
    .addHelpText('after', '\nExample:\n  covey user block anna')
    .argument('<name>', 'name of the user, or the name in a lost certificate')
    .action(async (name: string, _: object, own: Command) => {
      // Who is no user yet is an admin by his certificate, and is one again when he is unblocked.
      await change(own, name, (before) => ({ ...(before ?? { role: 'admin' }), blocked: true }));
    });
  command
    .command('unblock')
    .description('unblock a user')
    .addHelpText('after', '\nExample:\n  covey user unblock anna')
    .argument('<name>', 'name of the user')
    .action(async (name: string, _: object, own: Command) => {
      await change(own, name, (before) => ({ ...(before ?? missing(name)), blocked: false }));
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
      async (name: string, options: { subject?: string; next?: true; disable?: true }, own: Command) => {
        await ask(own, clusterMethods.BindUser, { name, ...options }, boundText);
      },
    );
  return command;
}

function missing(name: string): never {
  throw new CoveyError('not-found', `There is no user ${name}.`, {
    hint: 'Run `covey user list` to list the users.',
  });
}

async function find(name: string, { connection, signal }: Session): Promise<User | undefined> {
  const { users } = await connection.call(clusterMethods.Users, {}, { signal });
  return users.find((each) => each.name === name);
}

type Wanted = Pick<User, 'role'> & Partial<Pick<User, 'limits' | 'blocked'>>;

function wanted(options: Options, before: User | undefined): Wanted {
  const { role: given = before?.role ?? '' } = options;
  const { role: _, ...limits } = options;
  const isTenant = given === 'tenant' || Object.keys(limits).length > 0;
  return {
    role: given,
    blocked: before?.blocked ?? false,
    // The peer says that others than tenants have none.
    limits: isTenant ? (changedLimits(limits, before?.limits) as User['limits']) : null,
  };
}

/** Refused by the peer where somebody else has changed him since. */
async function change(
  command: Command,
  name: string,
  to: (before: User | undefined) => Wanted,
): Promise<void> {
  await withPeer(command, async (session) => {
    const before = await find(name, session);
    const { role: next, limits = null, blocked = false } = to(before);
    const asked = { name, role: next, limits, blocked, generation: before?.generation ?? 0 };
    const { connection, signal } = session;
    const { user: now } = await connection.call(clusterMethods.SetUser, { user: asked }, { signal });
    if (now)
      show(
        { ...now, apps: before?.apps ?? [], tokens: before?.tokens ?? 0, login: before?.login ?? null },
        session,
      );
  });
}

function show(found: User, { json }: Session): void {
  if (json) printJson(found);
  else print(userText(found));
}

function userText(found: User): string {
  const { name, role: its, blocked, limits, apps, use, tokens, error } = found;
  if (error !== '') return plain(`User ${name} is denied access: ${error}`);
  const title = `${plain(name)}: ${plain(its)}${blocked ? ', blocked' : ''}`;
  const rows = limits ? limitRows(limits, apps, use) : [];
  const after: [string, string][] = [['tokens', String(tokens)]];
  if (found.login) after.push(['login', loginText(found.login)]);
  if (apps.length > 0) after.push(['owns', apps.join(', ')]);
  return listed(title, aligned([...rows, ...after]));
}

function loginText({ issuer, subject, disabled }: LoginBinding): string {
  return disabled ? 'disabled' : plain(`account ${subject}${issuer && ` at ${issuer}`}`);
}

function boundText({ name, login, sessions }: BindUserReply): string {
  const bound = login ? loginText(login) : 'the next account that signs in under this name';
  return `Login of ${plain(name)}: ${bound}. Sessions revoked: ${sessions.length}.`;
}

function usersText({ users }: UsersReply): string {
  const rows = users.map((each) => [
    each.name,
    each.error === '' ? each.role : 'unreadable',
    each.blocked ? 'blocked' : '-',
    String(each.apps.length),
    String(each.tokens),
    each.by || '-',
    time(each.since),
  ]);
  const nobody = 'No users. Anyone with an operator certificate is an admin.';
  return table(['USER', 'ROLE', 'STATE', 'APPS', 'TOKENS', 'BY', 'SINCE'], rows, nobody);
}

function removedText({ name, apps, tokens }: RemoveUserReply): string {
  const lines = [
    `Removed user ${name}. Their certificate is no longer accepted. Tokens revoked: ${tokens.length}.`,
    ...(apps.length > 0
      ? [`Their apps keep running, and operators must now manage them: ${apps.join(', ')}`]
      : []),
  ];
  return lines.map(plain).join('\n');
}

import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { readJson } from '../lib/json.ts';
import { shellQuote } from '../lib/shell-quote.ts';
import { foldCase, STAFF_ROLES } from './people.ts';

/** An account at an OpenID Connect provider: the claims `iss` and `sub`, which never change. */
export interface Account {
  readonly issuer: string;
  readonly subject: string;
}

const bindingSchema = z.looseObject({
  /** Missing if an admin has set the subject and the account has not signed in since. */
  issuer: z.string().optional(),
  /** Missing if no account may sign in under the name. */
  subject: z.string().optional(),
  /** The role that the account's groups had at its last sign-in. */
  groupRole: z.enum(STAFF_ROLES).optional(),
  /** The sites that its groups had then. */
  groupSites: z.array(z.string()).optional(),
  /** The account's groups at its last sign-in, and the date of that sign-in (UTC). */
  groups: z.array(z.string()).optional(),
  signedInOn: z.iso.date().optional(),
});

/**
 * The value of `covey/logins/NAME`: the only account that may sign in under that name. It is not
 * part of the user record, because people who have only the role of their groups have no user record.
 */
export type Binding = z.output<typeof bindingSchema>;

/** An unreadable value is treated as a binding that admits no account. */
export const parseBinding = (value: string): Binding => readJson(value, bindingSchema) ?? {};

/**
 * Returns the name of the user record that a name from the provider refers to: the exact name, or
 * else the only one that differs in case. Returns undefined if there is none, or several.
 */
export function matchUserName(userNames: readonly string[], name: string): string | undefined {
  if (userNames.includes(name)) return name;
  const matches = userNames.filter((each) => foldCase(each) === foldCase(name));
  return matches.length === 1 ? matches[0] : undefined;
}

/**
 * Returns the bindings that apply to a name. A binding can be spelled differently from its user, if
 * the account signed in by its groups before an admin created the user.
 */
export function bindingsOf<T extends { name: string }>(
  bindings: readonly T[],
  userNames: readonly string[],
  name: string,
): T[] {
  const owner = (each: string) => matchUserName(userNames, each) ?? foldCase(each);
  return bindings.filter(
    (each) => foldCase(each.name) === foldCase(name) && owner(each.name) === owner(name),
  );
}

export const isBoundTo = ({ issuer, subject }: Binding, account: Account): boolean =>
  subject === account.subject && (issuer === undefined || issuer === account.issuer);

/** @throws CoveyError `denied` if one of the bindings reserves the name for another account */
export function assertUnbound(taken: readonly { name: string; value: Binding }[], account: Account): void {
  const [binding] = taken;
  if (binding === undefined) return;
  const { name, value } = binding;
  const hint = `If the name is yours, ask an admin to run \`covey user bind ${name} --subject ${shellQuote(account.subject)}\`.`;
  if (value.subject === undefined)
    throw new CoveyError('denied', `Signing in through the provider is disabled for ${name}.`, { hint });
  throw new CoveyError('denied', `The name ${name} is bound to another account.`, { hint });
}

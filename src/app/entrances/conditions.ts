import { methodOfRule, type PortProtectionRule, type ProtectionRule } from '../protection.ts';
import type { AccessCondition, Entrance } from './entrance.ts';
import type { Restriction } from './routes.ts';

/** @param rule must not be public */
export function conditionOfRule(rule: ProtectionRule): AccessCondition {
  const method = methodOfRule(rule);
  return {
    rule: rule.site,
    method: method === 'public' ? 'addresses' : method,
    from: rule.from ?? [],
    requiresBoth: rule.requires_both ?? false,
    ...(method === 'password' && rule.password_hash !== undefined && { passwordHash: rule.password_hash }),
  };
}

export const conditionOfPortRule = ({ port, from }: PortProtectionRule): AccessCondition => ({
  rule: String(port),
  method: 'addresses',
  from,
  requiresBoth: false,
});

export const conditionOfProject = (restrictions: readonly Restriction[]): AccessCondition => ({
  rule: '',
  method: 'project',
  from: [],
  requiresBoth: false,
  digests: restrictions.map(({ digest }) => digest),
});

/** Any rule replaces a restriction of the project, whose clients covey does not know. */
const keepsRestrictions = ({ method, digests = [] }: AccessCondition, limit: AccessCondition): boolean =>
  method !== 'project' ||
  digests.length === 0 ||
  (limit.digests ?? []).every((each) => digests.includes(each));

export const withoutProjectCondition = (entrance: Entrance): Entrance => ({
  ...entrance,
  conditions: entrance.conditions.filter(({ method }) => method !== 'project'),
});

/** A client satisfies a clause with one of the addresses, or with the credentials. */
interface Clause {
  from: readonly string[];
  credentials?: string;
}

function clausesOf({ method, from, requiresBoth, passwordHash }: AccessCondition): Clause[] {
  if (method === 'addresses') return [{ from }];
  const credentials = passwordHash ?? method;
  return requiresBoth ? [{ from }, { from: [], credentials }] : [{ from, credentials }];
}

const implies = (one: Clause, other: Clause): boolean =>
  [undefined, other.credentials].includes(one.credentials) &&
  one.from.every((address) => other.from.includes(address));

const REACH: readonly Entrance['clients'][] = ['nobody', 'node', 'apps', 'anyone'];

/**
 * Returns whether every client that `entrance` admits is also admitted by `limit`. Addresses are compared
 * as they are written.
 */
export function admitsNoMore(entrance: Entrance, limit: Entrance): boolean {
  if (entrance.clients === 'nobody') return true;
  if (REACH.indexOf(entrance.clients) > REACH.indexOf(limit.clients)) return false;
  const own = entrance.conditions.flatMap(clausesOf);
  return limit.conditions.every((condition) =>
    condition.method === 'project'
      ? entrance.conditions.some((each) => keepsRestrictions(each, condition))
      : clausesOf(condition).every((clause) => own.some((each) => implies(each, clause))),
  );
}

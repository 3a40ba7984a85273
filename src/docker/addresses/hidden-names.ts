// Docker resolves a name on the first of a container's networks that has it. That is often the proxies'
// network, on which addresses change. A link to a name that does not exist makes Docker try the next one.

const MISSING_TARGET = 'covey.invalid';

/** Returns the link that keeps a container from resolving `name` on one network. */
export const hidingLinkOf = (name: string): string => `${MISSING_TARGET}:${name}`;

export const isHidingLink = (link: string): boolean => link.startsWith(`${MISSING_TARGET}:`);

/** Returns the `TARGET:ALIAS` links with `names` hidden, and with them each alias of one of these names. */
export function withHiddenNames(links: readonly string[], names: ReadonlySet<string>): string[] {
  const targets = new Map([...names].map((name) => [name, name]));
  for (const [target = '', alias = target] of links.map((link) => link.split(':')))
    targets.set(alias, target);
  return [...targets].map(([alias, target]) =>
    names.has(target) ? hidingLinkOf(alias) : `${target}:${alias}`,
  );
}

// The check that every operation passes: no client gains access to something that was restricted or
// closed, unless the command asks for exactly that.
import type { AppAccess } from './access.ts';
import type { AccessChange, Widening } from './change.ts';
import { listEntrances } from './list.ts';
import { namesPort, namesSite } from './names.ts';
import { networkWidenings, portWidenings } from './port-widenings.ts';
import { siteWidenings } from './site-widenings.ts';

/** Returns the entrances of `after` that admit further clients, although the command does not open them. */
export function findWidenings(change: AccessChange, after: AppAccess): Widening[] {
  const lists = { before: listEntrances(change.before), after: listEntrances(after) };
  const found = [
    ...siteWidenings(change, lists),
    ...portWidenings(change, after, lists),
    ...networkWidenings(change, after, lists),
  ];
  return found.filter((widening) => !change.opens.some((name) => isOpenedBy(name, widening)));
}

/** A port's allowlist is removed with its own command, so that no later deploy applies it again. */
function isOpenedBy(name: string, { entrance, cause, port }: Widening): boolean {
  if (cause === 'allowlist') return false;
  if (entrance.site) return namesSite(name, entrance.site);
  return name === entrance.name || (port !== undefined && namesPort(name, port));
}

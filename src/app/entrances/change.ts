import type { AppAccess } from './access.ts';
import type { Entrance } from './entrance.ts';

/** The access before an operation, and the entrances that its command opens. */
export interface AccessChange {
  /** The app's current access. For a copy, it is that of the original. Its rules are bound to services. */
  readonly before: AppAccess;
  /** The services that the operation removes. */
  readonly removedServices: readonly string[];
  /** The names of the entrances that the command opens on purpose. */
  readonly opens: readonly string[];
  /**
   * True if the release is an earlier one, as in a rollback or a restore. It then does not show what the
   * user wants today, so an entrance that the app no longer has is treated as closed.
   */
  readonly isReplay: boolean;
  /**
   * The sites and ports whose restrictions in the project itself may end, because the user has edited
   * them: all of them, those that the app already serves, or none.
   */
  readonly liftsOwn: 'all' | 'served' | 'none';
  /** False if the app runs as its compose file declares, so that covey closes none of its ports. */
  readonly isAdapted: boolean;
  /** The services whose members connect to each other through published ports. */
  readonly multiNodeServices: readonly string[];
}

/** An entrance that would admit further clients. */
export interface Widening {
  readonly entrance: Entrance;
  /** The entrance's name, or that of a single port of its range. */
  readonly name: string;
  /** That port, if the entrance has ports of the nodes. */
  readonly port?: number;
  /**
   * - `restricted`: it admits clients that the same entrance or service has rejected.
   * - `closed`: it was closed, or the app no longer had it.
   * - `private`: it leads past the rules of the app's sites.
   * - `database`: it is a new port of a database.
   * - `allowlist`: it leads past the rule for the port `rulePort`, which only HAProxy can enforce.
   */
  readonly cause: 'restricted' | 'closed' | 'private' | 'database' | 'allowlist';
  readonly rulePort?: number;
}

export interface EntranceLists {
  readonly before: readonly Entrance[];
  readonly after: readonly Entrance[];
}

/** Returns the names that a service may have had before the change. A new one may be a renamed one. */
export const formerNamesOf = (
  { before, removedServices }: AccessChange,
  service: string,
): readonly string[] => (before.services.includes(service) ? [service] : removedServices);

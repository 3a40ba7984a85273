// The checks of the `haproxy` object of a record or a swarm key.
import { isIP } from 'node:net';
import { CoveyError, unlessInvalid } from '../../lib/errors.ts';
import { specificHosts } from './binds.ts';
import { haproxyViolations, readHaproxy } from './definition.ts';
import { frontendBinds, type HaproxyDefinition, type HaproxyOwner } from './sections.ts';

/** An unreadable definition counts as empty, because its quarantine reports it. */
const readOrEmpty = (value: unknown, owner?: HaproxyOwner): HaproxyDefinition =>
  unlessInvalid(() => readHaproxy(value, owner)) ?? {};

/** Returns the lines in a record's `haproxy` that a new commit could not have. */
export const storedHaproxyViolations = (value: unknown): string[] => haproxyViolations(readOrEmpty(value));

/** Returns the IP addresses that a definition binds, and that a node may not have. */
export function boundAddressesIn(value: unknown, owner: HaproxyOwner): string[] {
  const binds = Object.values(readOrEmpty(value, owner)).flatMap(({ frontend = {} }) =>
    frontendBinds(frontend),
  );
  return [...new Set(binds.flatMap(specificHosts).filter((host) => isIP(host) !== 0))];
}

/** @throws CoveyError `invalid`, listing each invalid or forbidden setting with its path */
export function validateSwarmHaproxy(value: unknown): HaproxyDefinition {
  const definition = readHaproxy(value, 'swarm');
  const refused = haproxyViolations(definition, 'swarm');
  if (refused.length > 0) throw new CoveyError('invalid', refused.join('\n'));
  return definition;
}

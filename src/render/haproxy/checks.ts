// Builds and validates the `haproxy` object of a record or a swarm key.
import { isIP } from 'node:net';
import { CoveyError, unlessInvalid } from '../../lib/errors.ts';
import { specificHosts } from './binds.ts';
import {
  HaproxyFaultsError,
  haproxyViolations,
  mergeHaproxy,
  parseHaproxy,
  readHaproxyPart,
  requireCompleteFrontends,
} from './definition.ts';
import { frontendBinds, type HaproxyDefinition, type HaproxyOwner } from './sections.ts';

/**
 * Validates the HAPROXY of each service, and joins the valid ones into a record's `haproxy`.
 * @param sources `ct` is absent if HAProxy cannot reach the service. Its text is then only validated.
 * @returns `faults`: one without a service concerns the joined definition
 */
export function joinHaproxy(
  sources: readonly { service: string; ct: string | undefined; text: string }[],
  options: { isOld: boolean | undefined },
): { haproxy: HaproxyDefinition; faults: { service?: string; fault: string }[] } {
  const faults: { service?: string; fault: string }[] = [];
  function attempt<T>(work: () => T, service?: string): T | undefined {
    try {
      return work();
    } catch (thrown) {
      if (!(thrown instanceof CoveyError) || thrown.code !== 'invalid') throw thrown;
      const lines = thrown instanceof HaproxyFaultsError ? thrown.faults : [thrown.message];
      faults.push(...lines.map((fault) => ({ ...(service && { service }), fault })));
      return undefined;
    }
  }
  const parts = sources.flatMap(({ service, ct, text }) => {
    const part = attempt(() => parseHaproxy(text, options), service);
    return part === undefined || ct === undefined ? [] : [{ ct, part }];
  });
  return { haproxy: attempt(() => mergeHaproxy(parts, options)) ?? {}, faults };
}

/**
 * Reads the `haproxy` object of a record or swarm key. It does not apply the allowlist, because the
 * record may be older than that (see `haproxyViolations`).
 * @throws CoveyError `invalid` like `parseHaproxy`, and if a frontend is incomplete or a backend
 * has no `ct`
 */
export function readHaproxy(value: unknown, owner: HaproxyOwner = 'app'): HaproxyDefinition {
  const definition = requireCompleteFrontends(readHaproxyPart(value, owner));
  const faults = Object.entries(definition).flatMap(([key, { backends }]) =>
    backends.flatMap(({ ct }, index) =>
      ct === undefined ? [`${key}.backends.${index}.ct: is required`] : [],
    ),
  );
  if (faults.length > 0) throw new HaproxyFaultsError(faults);
  return definition;
}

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

// The checks for a CADDYFILE that may lead only to its own app's containers.
import { unlessInvalid } from '../../lib/errors.ts';
import { readCaddyfile } from './app.ts';
import { ForbiddenTargetError } from './target-checks.ts';
import { validateCaddyfile } from './validate.ts';

export const isReadableCaddyfile = (text: string): boolean =>
  unlessInvalid(() => readCaddyfile(text)) !== undefined;

/** Matches every replica of the containers. */
function ownHostTest(containers: readonly string[]): (host: string) => boolean {
  const own = new Set(containers.map((name) => name.toLowerCase()));
  return (host) => own.has(host.replace(/\d+$/, '1'));
}

/**
 * Returns the faults that only a tenant's CADDYFILE has: it may contact no other hosts, and read no files.
 * @throws CoveyError `invalid` if the text cannot be read
 */
export function tenantCaddyfileFaults(
  text: string,
  containers: readonly string[],
): { message: string; hint: string; target?: string }[] {
  const file = readCaddyfile(text);
  const general = new Set(validateCaddyfile(file, []).map(({ message }) => message));
  return validateCaddyfile(file, [], ownHostTest([...containers, '$CONTAINER']))
    .filter(({ message }) => !general.has(message))
    .map((fault) => ({
      hint: fault.hint ?? '',
      ...(fault instanceof ForbiddenTargetError
        ? { message: `${fault.target} ${fault.why}`, target: fault.target }
        : { message: fault.message }),
    }));
}

/** Returns the hosts and sockets, apart from these containers, that a valid CADDYFILE contacts. */
export function foreignTargetsIn(text: string, containers: readonly string[]): string[] {
  const file = readCaddyfile(text);
  const faults = (isOwn: (host: string) => boolean) =>
    validateCaddyfile(file, [], isOwn).filter((fault) => fault instanceof ForbiddenTargetError);
  // The other rules for tenants, such as those about files, do not concern targets.
  const unrelated = new Set(faults(() => true).map(({ message }) => message));
  return faults(ownHostTest(containers))
    .filter(({ message, target }) => !unrelated.has(message) || /^unix(\+h2c)?\//.test(target))
    .map(({ target }) => target);
}

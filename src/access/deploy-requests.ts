import { deployTokenError, otherAppError } from './deploy-token.ts';
import type { DeployTokenCaller } from './rules.ts';

// The checks that the `deployToken` rules of several features share.

/** @throws CoveyError `denied` unless `name` is the token's app */
export function assertTokenApp(name: string | undefined, { app }: DeployTokenCaller): void {
  if (name !== app.name) throw otherAppError(app.name);
}

/** The rule of a call that names its app in the field `app`. */
export function admitOwnApp<Request extends { app: string }>(
  request: Request,
  caller: DeployTokenCaller,
): Request {
  assertTokenApp(request.app, caller);
  return request;
}

/**
 * Checks that a request sets only the listed fields, so that a new field is closed to deploy tokens.
 * @throws CoveyError `denied`, naming the first other field
 */
export function assertOnlyFields<Request extends object>(
  request: Request,
  allowed: readonly (keyof Request)[],
  { app }: DeployTokenCaller,
): void {
  const isSet = (value: unknown) => (Array.isArray(value) ? value.length > 0 : Boolean(value));
  const [field] =
    Object.entries(request).find(([key, value]) => isSet(value) && !allowed.includes(key as keyof Request)) ??
    [];
  if (field === undefined) return;
  const option = field.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  throw deployTokenError(app.name, `use the option "${option}"`);
}

/** @throws CoveyError `denied` if the request names other nodes than the app's current ones */
export function assertSameNodes(
  { master, slave }: { master: string; slave: string },
  { app }: DeployTokenCaller,
): void {
  if (['', app.master].includes(master) && ['', app.slave].includes(slave)) return;
  throw deployTokenError(app.name, 'change its nodes', 'Omit `--master` and `--replica`.');
}

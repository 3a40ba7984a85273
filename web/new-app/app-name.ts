import { isReservedAppName, isWellFormedAppName } from '../../src/app/settings/name.ts';
import { t } from '../i18n.ts';

type Named = { name: string };

/** Names that differ only in hyphens would share a compose project. */
const isTaken = (name: string, apps: readonly Named[]): boolean =>
  apps.some((app) => app.name.replaceAll('-', '') === name.replaceAll('-', ''));

/** Returns why an app cannot get this name, or undefined if it can or if the name is empty. */
export function appNameError(name: string, apps: readonly Named[]): string | undefined {
  if (name === '') return undefined;
  if (isTaken(name, apps)) return t('An app with this name already exists. Choose another name.');
  if (!isWellFormedAppName(name))
    return t('Use at most 40 lower-case letters, digits and hyphens, without a hyphen at either end.');
  return isReservedAppName(name) ? t('This name is reserved. Choose another name.') : undefined;
}

/** Returns the name, with a number added if an app already has it. */
export function vacantAppName(name: string, apps: readonly Named[]): string {
  let candidate = name;
  for (let number = 2; isTaken(candidate, apps); number += 1) candidate = `${name.slice(0, 35)}-${number}`;
  return candidate;
}

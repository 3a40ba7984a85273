import { CoveyError } from '../../lib/errors.ts';

const MAX_NAME_CHARS = 40;
const APP_NAME = /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/;

/**
 * The compose projects of covey's own containers, networks and test restores. An app's project is
 * its name without hyphens. An app is also a Consul service, which must not be Consul's own.
 */
const RESERVED_PROJECTS = ['covey', 'cluster', 'coveyproof', 'consul'];

export const isReservedAppName = (name: string): boolean =>
  RESERVED_PROJECTS.includes(name.replaceAll('-', ''));

export const isWellFormedAppName = (name: string): boolean =>
  name.length <= MAX_NAME_CHARS && APP_NAME.test(name);

/**
 * Validates the name of an app that `covey up` creates. The name is also a label of a hostname.
 * @throws CoveyError `invalid`
 */
export function assertNewAppName(name: string): void {
  if (!isWellFormedAppName(name)) {
    throw new CoveyError('invalid', `${JSON.stringify(name.slice(0, 100))} is not a valid app name.`, {
      hint: `Choose a name with \`--name\`: at most ${MAX_NAME_CHARS} lower-case letters, digits and hyphens, without a hyphen at either end.`,
    });
  }
  if (isReservedAppName(name)) {
    throw new CoveyError('invalid', `The app name ${name} is reserved for covey's own use.`, {
      hint: 'Choose another name with `--name`.',
    });
  }
}

/**
 * Returns the default name of the app in a directory or a git repository: the last part of the
 * path, made valid. `My_Shop` and `https://example.com/my-shop.git` both result in `my-shop`.
 * @param directoryOrUrl an absolute path or a repository URL
 * @throws CoveyError `invalid` if that part has no Latin letter or digit, or is reserved
 */
export function appNameFrom(directoryOrUrl: string): string {
  const parts = directoryOrUrl.trim().split(/[/\\:]/);
  const last = parts.findLast((part) => part !== '' && part !== '.git') ?? '';
  const name = last
    .replace(/\.git$/, '')
    .normalize('NFKD')
    .replace(/\p{M}/gu, '')
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/^-/, '')
    .slice(0, MAX_NAME_CHARS)
    .replace(/-$/, '');
  if (name === '') {
    throw new CoveyError('invalid', `Cannot derive an app name from ${JSON.stringify(last)}.`, {
      hint: 'Choose a name with `--name`.',
    });
  }
  assertNewAppName(name);
  return name;
}

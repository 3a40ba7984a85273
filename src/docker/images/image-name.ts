import { CoveyError } from '../../lib/errors.ts';

/** Splits `host:5000/a/b:1` for Docker's API. Errors: `invalid` for a name by digest. */
export function splitImageName(name: string): { repo: string; tag: string } {
  if (name.includes('@'))
    throw new CoveyError('invalid', `Cannot use ${name} as an image tag, because it contains a digest.`);
  const colon = name.lastIndexOf(':');
  // A colon before the last slash is a registry's port.
  if (colon <= name.lastIndexOf('/')) return { repo: name, tag: 'latest' };
  return { repo: name.slice(0, colon), tag: name.slice(colon + 1) };
}

/** What compose calls what it builds for a service, where the repository gives it no name. */
export function builtName(project: string, service: string): string {
  return `${project}-${service}`;
}

/** Names by which nodes keep images begin so. No registry has any. */
export const KEPT = 'covey-kept/';

export function keptRepository(project: string): string {
  return `${KEPT}${project}`;
}

/** By which releases start an image: with its id where it was made, the same on every node. */
export function keptName(project: string, id: string): string {
  return `${keptRepository(project)}:${id.replace(/^sha256:/, '')}`;
}

/** The id that such a name stands for; undefined for any other name. */
export function keptId(name: string): string | undefined {
  const id = /^covey-kept\/[^/:]+:([0-9a-f]{64})$/.exec(name)?.[1];
  return id && `sha256:${id}`;
}

/** Accepts names by which nodes keep images of releases. Errors: `invalid` for any other. */
export function assertKeptName(name: string): void {
  if (/^covey-kept\/[a-z0-9]+([._-]+[a-z0-9]+)*:[0-9a-f]{64}$/.test(name)) return;
  throw new CoveyError(
    'invalid',
    `${JSON.stringify(name)} is not a valid name for an image transfer between nodes.`,
    {
      hint: 'Use a name of the form covey-kept/PROJECT:ID.',
    },
  );
}

/** As people write it: `node:24` for `docker.io/library/node:24`. */
export const shortName = (name: string): string => name.replace(/^(index\.)?docker\.io\/(library\/)?/, '');

/** Whether it names one very image, whatever its tag comes to mean. */
export const isPinned = (name: string): boolean => name.includes('@');

/** What an image has in the repository of `name`, of `REPOSITORY@DIGEST` as Docker lists them. */
export function digestsIn(name: string, known: readonly string[] = []): string[] {
  const { repo } = splitImageName(shortName(name).replace(/@.*$/, ''));
  return known.flatMap((each) => {
    const [of = '', digest = ''] = shortName(each).split('@');
    return of === repo ? [digest] : [];
  });
}

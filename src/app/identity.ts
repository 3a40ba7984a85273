import { createHash } from 'node:crypto';
import { CoveyError } from '../lib/errors.ts';
import { assertNewAppName } from './settings/name.ts';

/** The identity of an app: its repository URL and branch, and the names derived from them. */
export interface Identity {
  /** The URL, trimmed and without a trailing `.git`. */
  repoUrl: string;
  branch: string;
  /** The key of the record, for example `foobar_master.ddb14`. */
  name: string;
  /** The compose project, for example `foobarmasterddb14`. */
  project: string;
}

/**
 * An app that `covey up` creates is identified by its name. Its record has this address and branch
 * in place of a repository, so every call that takes a repository and a branch also works for it.
 */
const NAMED_APP_ADDRESS = /^covey:\/\/apps\/([A-Za-z0-9][\w.+-]{0,199})$/;
const NAMED_APP_BRANCH = 'covey-up';

/** Returns the repository and the branch that identify the app of this name. */
export const namedAppSource = (name: string): { repo: string; branch: string } => ({
  repo: `covey://apps/${name}`,
  branch: NAMED_APP_BRANCH,
});

/** Returns the name in an address of `namedAppSource`, or undefined for any other repository. */
export const nameInAddress = (repo: string): string | undefined => NAMED_APP_ADDRESS.exec(repo.trim())?.[1];

/** Derives an identity by the current naming rule. For existing apps, use `findIdentity`. */
export function identify(repo: string, branch: string): Identity {
  const repoUrl = normaliseRepo(repo);
  const trimmed = branch.trim();
  if (!repoUrl) throw new CoveyError('invalid', 'No repository URL was specified.');
  if (!trimmed) {
    throw new CoveyError('invalid', `No branch was specified for ${repoUrl}.`, {
      hint: 'Specify a branch or a tag.',
    });
  }
  const name = nameInAddress(repoUrl);
  if (name !== undefined && trimmed === NAMED_APP_BRANCH) return createIdentity(repoUrl, trimmed, name);
  const path = urlPath(repoUrl.toLowerCase());
  const last =
    path
      .replace(/^\/+|\/+$/g, '')
      .split('/')
      .at(-1) ?? '';
  if (!last)
    throw new CoveyError('invalid', `The repository URL ${repoUrl} has no path.`, {
      hint: 'Use the full URL, such as https://HOST/OWNER/REPOSITORY.',
    });
  const plain = /^[A-Za-z0-9._+-]+$/.test(trimmed);
  const slug = plain ? trimmed : trimmed.replace(/[^A-Za-z0-9._+-]+/g, '-');
  const hash = md5(plain ? path : `${path}#${trimmed}`).slice(0, 5);
  return createIdentity(repoUrl, trimmed, `${last}_${slug}.${hash}`);
}

export interface ExistingApp {
  name: string;
  repoUrl: string;
  branch: string;
  /** The repositories and branches that the app had before `covey app source` changed them. */
  formerSources?: readonly { repo: string; branch: string }[] | undefined;
}

/**
 * Returns the app that is deployed from a repository and branch, whatever its name is. The `ssh://`
 * and `https://` URLs of one host and path refer to the same app, unless the app has left that URL.
 */
export function findAppOfSource(
  derived: Identity,
  existing: readonly ExistingApp[],
): ExistingApp | undefined {
  const isRequested = (repo: string, branch: string) =>
    normaliseRepo(repo) === derived.repoUrl && branch === derived.branch;
  const isEquivalent = (app: ExistingApp) =>
    app.branch === derived.branch &&
    hostOf(app.repoUrl) === hostOf(derived.repoUrl) &&
    urlPath(normaliseRepo(app.repoUrl).toLowerCase()) === urlPath(derived.repoUrl.toLowerCase()) &&
    !app.formerSources?.some(({ repo, branch }) => isRequested(repo, branch));
  return existing.find((app) => isRequested(app.repoUrl, app.branch)) ?? existing.find(isEquivalent);
}

/**
 * Returns the app that a request for an existing app refers to. Such a request may also name another
 * host, but an app whose source has changed no longer responds to the URL that its name came from.
 */
export function findAddressedApp(
  derived: Identity,
  existing: readonly ExistingApp[],
): ExistingApp | undefined {
  const isAddress = nameInAddress(derived.repoUrl) === derived.name;
  return (
    findAppOfSource(derived, existing) ??
    existing.find(({ name, formerSources }) => name === derived.name && (isAddress || !formerSources?.length))
  );
}

/**
 * Returns the identity for a repository and branch. An app that has a record retains its name, even
 * if the current naming rule would give it another. The address of `namedAppSource` resolves to the
 * app of that name, with the app's own repository and branch.
 * @throws CoveyError `conflict` if another app has the same name or compose project, `invalid` if
 * a new app cannot have the name in such an address
 */
export function findIdentity(repo: string, branch: string, existing: readonly ExistingApp[]): Identity {
  const derived = identify(repo, branch);
  const isNamed = nameInAddress(derived.repoUrl) !== undefined;
  if (isNamed && derived.branch === NAMED_APP_BRANCH) return findNamedIdentity(derived, existing);
  const same = findAppOfSource(derived, existing);
  if (same) return createIdentity(derived.repoUrl, derived.branch, same.name);
  // Another branch of a named app is a preview of it.
  if (isNamed && !existing.some((app) => app.repoUrl === derived.repoUrl))
    throw new CoveyError('not-found', `There is no app with the address ${derived.repoUrl}.`, {
      hint: 'Run `covey app list` to list the apps, or create one with `covey up`.',
    });
  for (const app of existing) {
    if (app.name === derived.name) throw derivedNameTakenError(derived, app);
    if (projectOf(app.name) === derived.project) {
      throw new CoveyError(
        'conflict',
        `${derived.name} and ${app.name} would share the compose project ${derived.project}.`,
        { hint: 'Choose a branch name that differs in its lowercase letters or digits.' },
      );
    }
  }
  return derived;
}

function derivedNameTakenError(derived: Identity, app: ExistingApp): CoveyError {
  const hint = app.formerSources?.length
    ? `The source of ${app.name} was changed. Deploy its current source, or change it back with \`covey app source ${app.name} URL --branch BRANCH\`.`
    : `Use a different repository path or branch name. App names do not depend on the host of the repository. If the repository has moved, run \`covey app source ${app.name} URL\`.`;
  return new CoveyError(
    'conflict',
    `${derived.repoUrl} (${derived.branch}) would be named ${derived.name}, but that name already belongs to ${app.repoUrl} (${app.branch}).`,
    { hint },
  );
}

function findNamedIdentity(derived: Identity, existing: readonly ExistingApp[]): Identity {
  const { name, project } = derived;
  const same = existing.find((app) => app.name === name);
  if (same) return createIdentity(normaliseRepo(same.repoUrl), same.branch, name);
  assertNewAppName(name);
  const rival = existing.find((app) => projectOf(app.name) === project);
  if (rival === undefined) return derived;
  throw new CoveyError(
    'conflict',
    `The app name ${name} is too similar to ${rival.name}: both would use the compose project ${project}.`,
    { hint: 'With `--name`, choose a name that differs in its letters or digits, not only in hyphens.' },
  );
}

export function projectOf(name: string): string {
  return name.replace(/[^a-z0-9]/g, '');
}

/** Trims the URL and removes a trailing `.git`. */
export function normaliseRepo(repo: string): string {
  return repo.trim().replace(/\.git$/, '');
}

function createIdentity(repoUrl: string, branch: string, name: string): Identity {
  const project = projectOf(name);
  if (!project)
    throw new CoveyError(
      'invalid',
      `Cannot derive a compose project name from the app name ${name} of ${repoUrl}.`,
      {
        hint: `Rename the key app/${name} in Consul. The name must contain a lowercase letter (a-z) or a digit.`,
      },
    );
  return { repoUrl, branch, name, project };
}

const URL_PARTS = /^(?:[a-z][a-z0-9+.-]*:)?(?:\/\/([^/?#]*))?([^?#]*)/;

/**
 * Returns the path as a URL parser would. `git@host:a/b` has no scheme, so all of it is the path.
 */
function urlPath(url: string): string {
  return URL_PARTS.exec(url)?.[2] ?? '';
}

function hostOf(repoUrl: string): string {
  const lower = repoUrl.toLowerCase();
  const authority = URL_PARTS.exec(lower)?.[1] ?? /^(?:[^@/]*@)?([^:/]+):/.exec(lower)?.[1] ?? '';
  return authority.replace(/^.*@/, '').replace(/:\d*$/, '');
}

function md5(text: string): string {
  return createHash('md5').update(text).digest('hex');
}

/**
 * Returns the suffix of a project's scoped names. A project without a hash, such as `shop` or `com`,
 * may be a top-level domain, and its aliases would then shadow real hosts. It gets a private domain.
 */
export const nameScopeOf = (project: string): string =>
  /[\da-f]{5}$/.test(project) ? `.${project}` : `.${project}.covey.internal`;

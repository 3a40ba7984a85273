import { createHash } from 'node:crypto';
import { CoveyError } from '../lib/errors.ts';

/** Who an application is: a (repo URL, branch) pair and the names that follow from it. */
export interface Identity {
  /** Trimmed, without a trailing `.git`. */
  repoUrl: string;
  branch: string;
  /** Key of the record, for example `foobar_master.ddb14`. */
  name: string;
  /** The compose project, for example `foobarmasterddb14`. */
  project: string;
}

/** The identity by today's rule. Apps with a record keep their name: see `findIdentity`. */
export function identify(repo: string, branch: string): Identity {
  const repoUrl = normaliseRepo(repo);
  const trimmed = branch.trim();
  if (!repoUrl) throw new CoveyError('invalid', 'No repository URL was specified.');
  if (!trimmed) {
    throw new CoveyError('invalid', `No branch was specified for ${repoUrl}.`, {
      hint: 'Specify a branch or a tag.',
    });
  }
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
  return named(repoUrl, trimmed, `${last}_${slug}.${hash}`);
}

export interface Known {
  name: string;
  repoUrl: string;
  branch: string;
}

/**
 * The identity of (repo, branch). An app with a record keeps its name, whatever the rule says now.
 * @throws CoveyError `conflict` where another app has the name or the project
 */
export function findIdentity(repo: string, branch: string, known: readonly Known[]): Identity {
  const wanted = identify(repo, branch);
  const same = known.find(
    (app) => normaliseRepo(app.repoUrl) === wanted.repoUrl && app.branch === wanted.branch,
  );
  if (same) return named(wanted.repoUrl, wanted.branch, same.name);
  for (const app of known) {
    if (app.name === wanted.name) {
      if (sameApp(app, wanted)) continue;
      throw new CoveyError(
        'conflict',
        `${wanted.repoUrl} (${wanted.branch}) would be named ${wanted.name}, but that name already belongs to ${app.repoUrl} (${app.branch}).`,
        {
          hint: 'Use a different repository path or branch name. App names do not depend on the host of the repository.',
        },
      );
    }
    if (projectOf(app.name) === wanted.project) {
      throw new CoveyError(
        'conflict',
        `${wanted.name} and ${app.name} would share the compose project ${wanted.project}.`,
        { hint: 'Choose a branch name that differs in its lowercase letters or digits.' },
      );
    }
  }
  return wanted;
}

export function projectOf(name: string): string {
  return name.replace(/[^a-z0-9]/g, '');
}

/** Trimmed, without a trailing `.git`. */
export function normaliseRepo(repo: string): string {
  return repo.trim().replace(/\.git$/, '');
}

function named(repoUrl: string, branch: string, name: string): Identity {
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

/** `ssh://` and `https://` of one host are the same app. */
function sameApp(app: Known, wanted: Identity): boolean {
  return app.branch === wanted.branch && hostOf(app.repoUrl) === hostOf(wanted.repoUrl);
}

const URL_PARTS = /^(?:[a-z][a-z0-9+.-]*:)?(?:\/\/([^/?#]*))?([^?#]*)/;

/** The path as a URL parser sees it; `git@host:a/b` has no scheme, so all of it is the path. */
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

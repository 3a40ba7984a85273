import { namedAppSource } from '../../app/identity.ts';
import { isInPeerImage } from '../../config/cli-environment.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { matchPrefix } from '../names/match.ts';
import { listApps } from '../names/resolve.ts';
import type { CliSession } from '../session.ts';
import { nameOfDirectory } from './directory-app.ts';
import { findSourceDirectory, hasComposeFile } from './project-directory.ts';
import { findUpTarget } from './target.ts';

/**
 * Returns the repository and branch of the app that `covey up` would create in the current
 * directory, if it has this name. Any other unknown name may be a typing error.
 */
export async function findNewAppSource(name: string, session: CliSession) {
  const { root } = await findSourceDirectory(undefined, {});
  // On a node, `covey secret` runs in the peer's container, which does not see the user's directory.
  if (isInPeerImage() || !(await hasComposeFile(root))) return undefined;
  if (name !== (await nameOfDirectory(session.signal))) return undefined;
  if (matchPrefix(name, await listApps(session), 'word').length > 0) return undefined;
  const { existing } = await findUpTarget(session, { name, isExplicit: false }, {});
  return existing ? undefined : namedAppSource(name);
}

/** Shortens the suggested `covey secret set`, if the app's name works in the current directory. */
export async function withPlainAppName(thrown: unknown, name: string, session: CliSession): Promise<unknown> {
  const { code, message, hint, reason } = asCoveyError(thrown);
  const { repo, branch } = namedAppSource(name);
  if (reason !== 'missing-secret' || hint === undefined) return thrown;
  // After a failure, the longer command still works.
  if (!(await findNewAppSource(name, session).catch(() => undefined))) return thrown;
  const shortened = hint.replaceAll(repo, name).replaceAll(` --branch ${branch}`, '');
  return new CoveyError(code, message, { cause: thrown, hint: shortened });
}

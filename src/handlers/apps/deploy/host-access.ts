// Keeps a restricted deploy token from adding access to the node that the running release lacks.
import { randomUUID } from 'node:crypto';
import { deployTokenError } from '../../../access/deploy-token.ts';
import { nameInAddress } from '../../../app/identity.ts';
import { isPushedRepo, pushedNameOf } from '../../../app/pushed.ts';
import { type AppRecord, deployDirectory } from '../../../app/record.ts';
import { releaseSettingsOf } from '../../../app/settings/settings.ts';
import { addedAccessResult, grantedAccessResult } from '../../../engine/actions/host-access.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { loadPushed } from '../../releases/index.ts';
import {
  findReleaseOfCommit,
  type ObtainedRelease,
  type ObtainReleaseInput,
  obtainRelease,
} from './obtain.ts';
import type { DeployDeps, RequestedDeploy } from './stages.ts';

/** Returns the error for a deploy that would add this access. */
type Refuse = (added: readonly string[]) => CoveyError;

const MAX_LISTED_SENTENCES = 20;

function listOf(sentences: readonly string[]): string {
  const more = sentences.length - MAX_LISTED_SENTENCES;
  const lines = [...sentences.slice(0, MAX_LISTED_SENTENCES), ...(more > 0 ? [`${more} more.`] : [])];
  return lines.map((line) => `\n- ${line}`).join('');
}

/**
 * Like `obtainRelease`. If the code comes from a restricted deploy token, the release is then reviewed
 * before anything else reads it. The tenant policy is stricter, and replaces the review.
 * @throws CoveyError `denied`, listing the added access
 */
export async function obtainReviewedRelease(
  deps: DeployDeps,
  deploy: RequestedDeploy,
  input: ObtainReleaseInput,
): Promise<ObtainedRelease> {
  const { operation, spec, old, fetch } = deploy;
  if (!old || old.owner) return obtainRelease(input);
  const refuse = await findRestriction(deps, deploy, old);
  if (!refuse) {
    const obtained = await obtainRelease(input);
    if (obtained.commit === old.commit || !(await findRestriction(deps, deploy, old))) return obtained;
    throw new CoveyError('conflict', `A deploy token has just pushed to ${operation.app}.`, {
      hint: 'Nothing was changed. Try again.',
    });
  }
  const domains = old.domains.map((domain) => domain.replace(/:\d+$/, ''));
  const { granted, repositories } = await reviewRunningRelease(deps, deploy, input, { old, domains });
  const obtained = await obtainRelease({
    ...input,
    fetch: { ...input.fetch, references: repositories },
  }).catch((thrown: unknown) => {
    const { reason, message } = asCoveyError(thrown);
    throw reason === 'repository-denied' ? refuse([message]) : thrown;
  });
  const result = await operation.prepare(spec.master, 'review the access to the node', {
    kind: 'added-access',
    folder: fetch.folder,
    project: fetch.project,
    domains,
    granted,
    update: Boolean(spec.update),
  });
  const { added } = addedAccessResult.parse(result);
  if (added.length > 0) throw refuse(added);
  return obtained;
}

/** A pushed commit stays restricted, because a move or an automatic deploy would run it with other permissions. */
async function findRestriction(
  { kv }: DeployDeps,
  { operation: { app, deployScope, signal }, fetch }: RequestedDeploy,
  old: AppRecord,
): Promise<Refuse | undefined> {
  if (deployScope?.isRestricted)
    return (added) => {
      const { message } = deployTokenError(app, 'add access to the node');
      return new CoveyError('denied', `${message}${listOf(added)}`, {
        hint: 'Nothing was changed. Deploy this change once with your own certificate or token, or use a deploy token that was created with `--allow-host-access`.',
      });
    };
  const isNewestPush =
    fetch.commit === '' && isPushedRepo(fetch.repo) && nameInAddress(fetch.repo) === undefined;
  const pushed = isNewestPush ? await loadPushed(kv, pushedNameOf(app, fetch.repo), signal) : undefined;
  if (!pushed?.restricted || pushed.commit === old.commit) return undefined;
  return (added) =>
    new CoveyError(
      'denied',
      `The newest commit of ${app} was pushed by ${pushed.by}, which may not add access to the node.${listOf(added)}`,
      {
        hint: 'Nothing was changed. To accept the commit, push it yourself with `covey app push`. To keep the running one, add `--same-commit`.',
      },
    );
}

/** Reviews a fresh copy, because the app may have written to its own directory. */
async function reviewRunningRelease(
  { deployRoot }: DeployDeps,
  { operation, spec: { master }, existing, live, fetch: requested }: RequestedDeploy,
  input: ObtainReleaseInput,
  { old, domains }: { old: AppRecord; domains: string[] },
) {
  const { app } = operation;
  const { commit } = old;
  if (commit === undefined) return { granted: [], repositories: [] };
  const { settings: _, ...source } = requested;
  // The conversion of its mounts is not the token's change.
  const converted = old.settings && {
    ...old.settings,
    whole_mounts: requested.settings?.settings.whole_mounts,
  };
  const settings = releaseSettingsOf(app, { ...old, settings: converted });
  const folder = deployDirectory(deployRoot, app, { deploy_id: randomUUID(), deploy_date: '' });
  const ran = findReleaseOfCommit(deployRoot, { existing, releases: [], commit, master, live });
  const fetch = { ...source, folder, commit, ran, ...(settings && { settings }) };
  try {
    await obtainRelease({ ...input, fetch });
    const { project, repo } = fetch;
    const action = { kind: 'granted-access', folder, project, repo, domains } as const;
    return grantedAccessResult.parse(await operation.prepare(master, 'review the running release', action));
  } finally {
    await operation.forget(master, 'fetch', fetch);
  }
}

import { parseRepositoryUrl } from '../../../access/repositories.ts';
import { assertAllowedRepository } from '../../../access/rules.ts';
import type { Follow } from '../../../app/follow.ts';
import { identify } from '../../../app/identity.ts';
import type { AppRecord } from '../../../app/record.ts';
import { gitSourceOf } from '../../../app/settings/settings.ts';
import { type AppRecords, findApp, loadRecords } from '../../../cluster/records.ts';
import { liveMemberNames } from '../../../cluster/view.ts';
import { type AppOperation, runOperation } from '../../../engine/operations/operation.ts';
import { assertMaster } from '../../../engine/operations/placement.ts';
import { streamMessages } from '../../../engine/operations/progress.ts';
import { commonRequestFields } from '../../../engine/operations/request.ts';
import type { ChangeSourceRequest__Output as ChangeSourceRequest } from '../../../generated/covey/v1/ChangeSourceRequest.ts';
import type { Progress } from '../../../generated/covey/v1/Progress.ts';
import { redactUrl } from '../../../git/names.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import type { StreamHandler } from '../../../rpc/handler.ts';
import { loadFollow } from '../../follow/index.ts';
import { loadAppOwner } from '../../tenants/index.ts';
import { deployRelease } from '../deploy/deploy-release.ts';
import type { DeployDeps } from '../deploy/stages.ts';
import { type RequestedSource, requestedSource } from './requested-source.ts';

/** Handles `ChangeSource`, which deploys an app from another source under the same name. */
export function changeSourceHandler(deps: DeployDeps): StreamHandler<ChangeSourceRequest, Progress> {
  return (request, call) =>
    streamMessages(async (emit) => {
      const baseRequest = commonRequestFields(call, request, emit);
      // This is repeated under the lock. A request that fails here leaves no lock and no history.
      const records = await loadRecords(deps.kv, call.signal);
      const alongside = rivalNamesOf(await resolveChange(deps, request, records, baseRequest), records);
      await runOperation(
        deps,
        { ...baseRequest, app: request.app, kind: 'deploy', action: 'source', alongside },
        (operation) => deployFromSource(deps, request, operation),
      );
    });
}

/** Returns the name that a concurrent first deploy of the new source would lock. */
function rivalNamesOf({ identity, formerSources }: RequestedSource, { readable }: AppRecords): string[] {
  if (!formerSources) return [];
  const derived = identify(identity.repoUrl, identity.branch).name;
  return readable.some(({ name }) => name === derived) ? [] : [derived];
}

async function deployFromSource(
  deps: DeployDeps,
  request: ChangeSourceRequest,
  operation: AppOperation,
): Promise<void> {
  const { app, signal, emit } = operation;
  await deployRelease(deps, operation, async ({ records }) => {
    const { identity, settings, formerSources } = await resolveChange(deps, request, records, operation);
    const { record: before } = findApp(records, app);
    const after = { repo_url: identity.repoUrl, branch: identity.branch, settings };
    const follow = await loadFollow(deps.kv, app, signal);
    for (const warning of sourceChangeWarnings(app, { before, after, follow }))
      emit(warningProgress(app, warning));
    return {
      identity,
      settings,
      commit: '',
      master: before.master,
      slave: before.slave ?? '',
      acceptDefaults: request.acceptDefaults,
      update: request.update,
      images: null,
      data: { from: 'volumes' },
      recordFields: () => (formerSources ? { former_sources: formerSources } : {}),
    };
  });
}

/** Validates the request against the records, the nodes and the app's owner. It changes nothing. */
async function resolveChange(
  deps: DeployDeps,
  request: ChangeSourceRequest,
  records: AppRecords,
  { tenant, signal }: Pick<AppOperation, 'tenant' | 'signal'>,
): Promise<RequestedSource> {
  const existing = findApp(records, request.app);
  const requested = requestedSource(existing, request, { records, tenant: tenant?.name });
  const members = await deps.members();
  assertMaster(existing, liveMemberNames(members), { fromReplica: false });
  // The limit also applies to an operator, because the tenant could no longer deploy their app.
  const owner = await loadAppOwner(deps, existing, tenant, signal);
  if (owner && request.repo !== '') assertAllowedRepository(request, { tenant: owner, apps: [], found: [] });
  return requested;
}

type SourceFields = Pick<AppRecord, 'repo_url' | 'branch' | 'settings'>;

/** Describes a change of source, and the settings of the former git server that need attention. */
export function sourceChangeWarnings(
  app: string,
  { before, after, follow }: { before: SourceFields; after: SourceFields; follow: Follow | undefined },
): Problem[] {
  const [from, to] = [describeSource(before), describeSource(after)];
  if (from === to) return [];
  const warning = (message: string, fix?: string) =>
    createWarning('source-changed', { message, ...(fix && { fix }) });
  const [oldUrl, newUrl] = [before, after].map((each) => parseRepositoryUrl(gitSourceOf(each).repo));
  const warnings = [warning(`The source of ${app} changes from ${from} to ${to}.`)];
  if (follow?.webhook && gitSourceOf(before).repo !== gitSourceOf(after).repo)
    warnings.push(
      warning(
        `The new repository may not have the webhook of ${app}. Without it, covey finds new commits only by polling.`,
        `Add the same webhook there, or create a new one with \`covey app follow on ${app} --webhook\`.`,
      ),
    );
  if (follow?.report && oldUrl?.host !== newUrl?.host)
    warnings.push(
      warning(
        `Commit statuses are still sent to ${follow.report}.`,
        `Run \`covey app follow on ${app} --report URL\`, and replace the secret git-server-token.`,
      ),
    );
  return warnings;
}

function describeSource(record: SourceFields): string {
  const { repo, branch } = gitSourceOf(record);
  const { source, path } = record.settings ?? {};
  const origin = source?.kind === 'upload' ? 'an uploaded directory' : `${redactUrl(repo)} (${branch})`;
  return path ? `./${path} in ${origin}` : origin;
}

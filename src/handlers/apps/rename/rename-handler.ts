import type { Tenant } from '../../../access/people.ts';
import { BASE_DOMAIN_KEY } from '../../../app/keys.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { NameChange } from '../../../app/rename.ts';
import { defaultHostFor } from '../../../cluster/base-domain.ts';
import { type AppRecords, findApp, loadRecords } from '../../../cluster/records.ts';
import { redactError, tenantViewOf } from '../../../cluster/tenant-view.ts';
import type { Kv } from '../../../consul/kv.ts';
import type { RecordUpdate } from '../../../engine/operations/change.ts';
import { type AppOperation, runOperation } from '../../../engine/operations/operation.ts';
import { assertNoPendingRename } from '../../../engine/operations/pending-rename.ts';
import { streamMessages } from '../../../engine/operations/progress.ts';
import { commonRequestFields } from '../../../engine/operations/request.ts';
import type { Progress } from '../../../generated/covey/v1/Progress.ts';
import type { RenameRequest__Output as RenameRequest } from '../../../generated/covey/v1/RenameRequest.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { splitProtectedSite } from '../../../render/protection.ts';
import type { StreamHandler } from '../../../rpc/handler.ts';
import { loadAppOwner } from '../../tenants/index.ts';
import type { DeployDeps } from '../deploy/stages.ts';
import { type RenameCommit, renameCommitWrites } from './commit-writes.ts';
import { assertNewNameAllowed, assertRenamable, previewsOf, renameRefusedError } from './refusals.ts';
import { type AdmittedRename, planRenamedRelease, requestRenamedRelease } from './rename-release.ts';
import { assertNewNameVacant, findRenameNodes } from './vacancy.ts';

/** Handles `Rename`, which gives an app and everything that belongs to it another name. */
export function renameHandler(deps: DeployDeps): StreamHandler<RenameRequest, Progress> {
  return (request, call) =>
    streamMessages(async (emit) => {
      const begun = Date.now();
      const baseRequest = commonRequestFields(call, request, emit);
      const { requestId, by, dryRun } = baseRequest;
      const { app: from, newName: to } = request;
      const records = await loadRecords(deps.kv, call.signal);
      const done = records.readable.find(({ name, record }) => name === to && record.deploy_id === requestId);
      if (done && !dryRun && done.record.former_names?.at(-1)?.name === from)
        return emit({ outcome: { app: to, deployId: requestId, generation: done.index } });
      // This is repeated under the locks. A request that fails here leaves no lock and no history.
      checkRecords({ from, to }, records);
      const previews = previewsOf(from, records.readable).map(({ name }) => name);
      const entry = { id: requestId, by, begun, coordinator: deps.node };
      await runOperation(
        deps,
        { ...baseRequest, app: from, alongside: [to, ...previews], kind: 'rename' },
        async (operation) => {
          const admitted = await admitRename(deps, operation, request, previews);
          await runRename(deps, operation, admitted, entry);
        },
      );
    });
}

function checkRecords(rename: NameChange, records: AppRecords) {
  const existing = findApp(records, rename.from);
  assertNewNameAllowed(rename, records);
  assertRenamable(
    existing,
    records.readable.filter((each) => each !== existing),
  );
  return existing;
}

/** Checks the records and the nodes. It changes nothing. */
async function admitRename(
  deps: DeployDeps,
  operation: AppOperation,
  { app: from, newName: to, newDomain }: RenameRequest,
  lockedPreviews: readonly string[],
): Promise<AdmittedRename> {
  const { signal, requestId, tenant } = operation;
  const rename = { from, to };
  const records = await loadRecords(deps.kv, signal);
  const existing = checkRecords(rename, records);
  if (previewsOf(from, records.readable).some(({ name }) => !lockedPreviews.includes(name)))
    throw renameRefusedError(from, 'a preview of it has just been created', 'Run the command again.');
  for (const app of [from, to]) await assertNoPendingRename(deps.kv, { app, requestId, signal });
  const app = { rename, old: existing.record, records };
  const nodes = await findRenameNodes(deps, app);
  await assertNewNameVacant(deps, { ...app, nodes }, operation);
  const owner = await loadAppOwner(deps, existing, tenant, signal);
  const { fields, warnings } = await resolveDefaultDomain(deps.kv, { ...app, owner, newDomain }, signal);
  return { rename, existing, records, nodes, fields, warnings };
}

async function runRename(
  deps: DeployDeps,
  operation: AppOperation,
  admitted: AdmittedRename,
  entry: RenameCommit['entry'],
): Promise<void> {
  const { rename, existing, records } = admitted;
  const { record: old } = existing;
  const requested = await requestRenamedRelease(deps, operation, admitted);
  const { fetch, viewer, claimContext, live } = requested;
  const secrets = { kind: 'rename-secrets', ...rename, ...(old.owner && { owner: old.owner }) } as const;
  const secretsTitle = `copy the secrets to ${rename.to}`;
  const forgetPrepared = async () => {
    await operation.forget(old.master, 'fetch', fetch);
    await operation.forget(old.master, secretsTitle, secrets);
  };
  let planned: Awaited<ReturnType<typeof planRenamedRelease>>;
  try {
    // The release cannot be inspected without its variables.
    await operation.prepare(old.master, secretsTitle, secrets);
    planned = await planRenamedRelease(deps, admitted, requested);
  } catch (thrown) {
    await forgetPrepared();
    // Errors are stored in the history, which outlives the other apps' records.
    const view = viewer && tenantViewOf(viewer, [...records.readable, ...records.unreadable]);
    throw view ? redactError(thrown, view.redact) : thrown;
  }
  const { plan, record, releases } = planned;
  const commit = { rename, old, releases, entry, previews: previewsOf(rename.from, records.readable) };
  const update: RecordUpdate = {
    record,
    rename: { to: rename.to, writes: (signal) => renameCommitWrites(deps, commit, signal) },
    // The `check` step announces the new record under the current name.
    claims: {
      stepId: `check@${old.master}`,
      app: { name: rename.from, record },
      claimContext,
      records,
      live,
      viewer,
    },
  };
  await operation.execute(plan, existing, update, operation.requestId);
  if (operation.dryRun) await forgetPrepared();
}

interface DomainRequest {
  rename: NameChange;
  old: AppRecord;
  owner: Tenant | undefined;
  records: AppRecords;
  /** Replace the default domain with that of the new name. */
  newDomain: boolean;
}

/**
 * Returns the record fields that replace the default domain, or a warning if the app keeps the default
 * domain of an earlier name.
 * @throws CoveyError `refused` if the domain cannot be replaced
 */
async function resolveDefaultDomain(
  kv: Pick<Kv, 'get'>,
  { rename, old, owner, records, newDomain }: DomainRequest,
  signal: AbortSignal,
): Promise<{ fields: Pick<AppRecord, 'settings' | 'protection'>; warnings: Problem[] }> {
  const { from, to } = rename;
  const settings = old.settings ?? undefined;
  const base = (await kv.get(BASE_DOMAIN_KEY, { signal, consistent: true }))?.value.trim();
  const names = [from, ...(old.former_names ?? []).map(({ name }) => name)].filter((name) => name !== to);
  const current = names
    .map((name) => `${name}.${base}`)
    .find(
      (host) => base && old.domains.includes(host) && settings?.domains.some((each) => each.host === host),
    );
  if (!newDomain) {
    if (current === undefined) return { fields: {}, warnings: [] };
    const warning = createWarning('domain-kept', {
      subject: current,
      message: `The app keeps its default domain ${current}, so existing links continue to work.`,
      fix: `To serve ${to}.${base} too, run \`covey domain add ${to} ${to}.${base}\` after the rename. To replace the domain, rename with \`--new-domain\`.`,
    });
    return { fields: {}, warnings: [warning] };
  }
  if (settings === undefined || current === undefined)
    throw renameRefusedError(from, 'it has no default domain to replace', 'Omit `--new-domain`.');
  const host = await defaultHostFor(kv, { app: to, owner, records }, signal);
  if (host === undefined)
    throw renameRefusedError(
      from,
      `the domain ${to}.${base} is in use, or the app's owner may not use it`,
      'Omit `--new-domain`, or choose another name.',
    );
  const domains = settings.domains.map((domain) => (domain.host === current ? { ...domain, host } : domain));
  // The rules of the old host stay, because a rollback brings that host back.
  const added = (old.protection ?? []).flatMap((rule) =>
    splitProtectedSite(rule.site).host === current
      ? { ...rule, site: host + rule.site.slice(current.length) }
      : [],
  );
  const protection = added.length > 0 && { protection: [...(old.protection ?? []), ...added] };
  return { fields: { settings: { ...settings, domains }, ...protection }, warnings: [] };
}

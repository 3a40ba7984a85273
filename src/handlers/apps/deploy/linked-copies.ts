// A preview must not reach the live targets of its original's links, so it gets copies of them. Each is a
// kept rehearsal of the target's running release: offline, private, and with the target's secrets.
import { randomBytes, randomUUID } from 'node:crypto';
import { type Identity, normaliseRepo } from '../../../app/identity.ts';
import { linkTargetFieldsOf } from '../../../app/link-target.ts';
import type { AppLink } from '../../../app/links.ts';
import { describePreview, KEPT_REHEARSAL_BRANCH } from '../../../app/preview.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { findLinkTarget } from '../../../cluster/links.ts';
import { findApp, loadRecords } from '../../../cluster/records.ts';
import { type AppOperation, runOperation } from '../../../engine/operations/operation.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import { previewBranchOf } from '../../../workflows/preview.ts';
import { previewProtection } from '../../routes/index.ts';
import { resolveAppIdentity } from '../../tenants/index.ts';
import { deployRelease } from './deploy-release.ts';
import { dataToCopy } from './preview.ts';
import type { DeployDeps, ResolveSpec } from './stages.ts';

/** The copy of a link's target, before it is deployed. */
interface LinkedCopy {
  target: NamedRecord;
  identity: Identity;
  label: string;
  /** The preview for which the copy is created. */
  serves: string;
  /** Creates the copies of the target's own link targets, and returns the links to them. */
  links(): Promise<AppLink[]>;
}

interface CopyRequest {
  /** The operation that creates the preview. */
  operation: AppOperation;
  by: string;
  /** If false, the copies start with empty volumes. */
  copiesData: boolean;
  /** Deploys each copy with another release and other data than the current ones. No target is locked then. */
  deploy?(operation: AppOperation, copy: LinkedCopy): Promise<void>;
}

/**
 * Creates a copy of everything that `original` reaches through links, and returns the links of its preview.
 * A target that cannot be copied is a warning. `linkedCopyRemovalJobs` removes the copies that lose their links.
 */
export async function linksToNewCopies(
  deps: DeployDeps,
  original: NamedRecord,
  request: CopyRequest,
): Promise<AppLink[] | undefined> {
  const { app, signal, dryRun, emit } = request.operation;
  if (!original.record.links?.length || dryRun) return undefined;
  const { readable: apps } = await loadRecords(deps.kv, signal);
  /** By target. In a cycle, the copy that starts first lacks its link. */
  const copies = new Map<string, NamedRecord | undefined>([[original.name, undefined]]);
  const warn = (target: string, reason: string) => {
    const message = joinSentences([
      `${app} has no link to a copy of ${target}, and may not start without it.`,
      reason,
    ]);
    emit(warningProgress(app, createWarning('link-target-missing', { subject: target, message })));
  };

  async function copyFor(link: AppLink): Promise<NamedRecord | undefined> {
    const target = findLinkTarget({ apps }, link);
    const name = target?.name ?? link.app;
    if (copies.has(name)) return copies.get(name);
    copies.set(name, undefined);
    if (target === undefined) warn(name, 'That app no longer exists.');
    else if ((target.record.owner ?? null) !== (original.record.owner ?? null))
      warn(name, 'That app has another owner.');
    else
      try {
        copies.set(name, await createCopy(deps, target, request, () => linksOf(target)));
      } catch (thrown) {
        signal.throwIfAborted();
        warn(name, asCoveyError(thrown).message);
      }
    return copies.get(name);
  }

  async function linksOf({ record }: NamedRecord): Promise<AppLink[]> {
    const links: AppLink[] = [];
    for (const link of record.links ?? []) {
      const copy = await copyFor(link);
      if (copy)
        links.push({ ...link, id: randomBytes(16).toString('hex'), ...linkTargetFieldsOf(copy, Date.now()) });
    }
    return links;
  }

  return linksOf(original);
}

async function createCopy(
  deps: DeployDeps,
  target: NamedRecord,
  { operation: client, by, copiesData, deploy }: CopyRequest,
  ownLinks: () => Promise<AppLink[]>,
): Promise<NamedRecord> {
  const { signal, tenant, caller } = client;
  const label = `link-${randomBytes(3).toString('hex')}`;
  const source = { repo: normaliseRepo(target.record.repo_url), branch: target.record.branch };
  const branch = previewBranchOf(source, `${label}-${KEPT_REHEARSAL_BRANCH}`);
  const identity = resolveAppIdentity(tenant, { ...source, branch }, await loadRecords(deps.kv, signal));
  const requestId = randomUUID();
  const startedAt = Date.now();
  const step = {
    id: `${label}@${deps.node}`,
    node: deps.node,
    title: `start a copy of the linked app ${target.name}`,
  };
  const report = (state: 'RUNNING' | 'DONE' | 'FAILED') =>
    client.emit({
      step: { ...step, state, percent: -1, detail: identity.name, elapsedMs: Date.now() - startedAt },
    });

  const resolveSpec =
    (operation: AppOperation): ResolveSpec =>
    async ({ records, live }) => {
      const original = findApp(records, target.name);
      const { commit = '', settings, master, slave } = original.record;
      const options = { label, until: 0, rehearsalId: requestId };
      const preview = describePreview(original, { ...identity, record: undefined }, options, Date.now());
      const rules = { original, existing: undefined, isRehearsal: true };
      return {
        identity,
        commit,
        settings: settings ?? null,
        master: slave && live.includes(slave) ? slave : master,
        slave: '',
        images: null,
        update: false,
        data: { from: 'volumes' },
        preview: { ...preview, serves: client.app },
        ...(await previewProtection(operation, { access: '', password: '' }, rules)),
        ...(copiesData && { copyOf: await dataToCopy(deps, operation, original) }),
        links: await ownLinks(),
      };
    };

  report('RUNNING');
  try {
    const request = {
      app: identity.name,
      ...(!deploy && { source: target.name }),
      kind: 'deploy',
      requestId,
      by,
      wait: true,
    } as const;
    await runOperation(
      deps,
      { ...request, tenant, ...(caller && { caller }), signal, emit: () => undefined },
      (operation) =>
        deploy
          ? deploy(operation, { target, identity, label, serves: client.app, links: ownLinks })
          : deployRelease(deps, operation, resolveSpec(operation)),
    );
  } catch (thrown) {
    report('FAILED');
    throw thrown;
  }
  report('DONE');
  return findApp(await loadRecords(deps.kv, signal), identity.name);
}

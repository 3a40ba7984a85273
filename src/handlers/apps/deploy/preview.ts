// The parts of a deploy that create or update a preview.
import type { Tenant } from '../../../access/people.ts';
import type { Identity } from '../../../app/identity.ts';
import { describePreview, prefixedHosts, previewCodeOf } from '../../../app/preview.ts';
import type { AppRecord, NamedRecord } from '../../../app/record.ts';
import { changeSettings } from '../../../app/settings/change.ts';
import type { AppSettings } from '../../../app/settings/settings.ts';
import { isPreviewVariable, PREVIEW_VARIABLE_PREFIX } from '../../../app/settings/variables.ts';
import { type AppRecords, appNotFoundError, type ExistingRecord, findApp } from '../../../cluster/records.ts';
import { liveMemberNames } from '../../../cluster/view.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import { assertMasterAlive } from '../../../engine/operations/placement.ts';
import type { DeployRequest__Output as DeployRequest } from '../../../generated/covey/v1/DeployRequest.ts';
import type { Trial__Output as PreviewRequest } from '../../../generated/covey/v1/Trial.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import { previewProtection } from '../../routes/index.ts';
import { createAppVariables } from '../../secrets/index.ts';
import { inspectRunningRelease } from '../migrate.ts';
import { releaseToKeep } from '../rehearsal/kept-rehearsal.ts';
import type { DeployDeps, ReleaseSpec, RequestedDeploy } from './stages.ts';

/** `rehearsalId` is that of the deploy. It is empty unless the preview keeps a rehearsal. */
type RequestedPreview = PreviewRequest & Pick<DeployRequest, 'rehearsalId'>;

const BY_DEFAULT = { access: '', password: '' };

interface PreviewTarget {
  records: AppRecords;
  identity: Identity;
  tenant: Tenant | undefined;
}

/**
 * Returns a preview and its original. A tenant may only preview their own apps.
 * Errors: `not-found`, and those of `describePreview`.
 */
function describeRequestedPreview(requested: RequestedPreview, { records, identity, tenant }: PreviewTarget) {
  const original = findApp(records, requested.of);
  if (tenant && original.record.owner !== tenant.name) throw appNotFoundError(requested.of);
  const labels = records.readable.flatMap(({ record: { trial } }) =>
    trial?.of === original.name ? [trial.label] : [],
  );
  const record = records.readable.find(({ name }) => name === identity.name)?.record;
  const preview = describePreview({ ...original, labels }, { ...identity, record }, requested, Date.now());
  return { original, preview };
}

/** Returns the app to lock because the request copies its data. An invalid request fails before that. */
export function previewDataSourceOf(
  { trial, rehearsalId }: DeployRequest,
  target: PreviewTarget,
): { source?: string } {
  if (!trial || !(trial.copyData || rehearsalId)) return {};
  return { source: describeRequestedPreview({ ...trial, rehearsalId }, target).original.name };
}

/** Describes a preview, and gives a new one the settings of its original. */
export async function resolvePreview(
  deps: DeployDeps,
  requested: RequestedPreview,
  options: {
    records: AppRecords;
    identity: Identity;
    existing: ExistingRecord | undefined;
    operation: AppOperation;
    by: string;
  },
): Promise<Partial<ReleaseSpec>> {
  const { identity, existing, operation, by } = options;
  const { original, preview } = describeRequestedPreview(requested, { ...options, tenant: operation.tenant });
  if (preview.rehearsal) {
    return {
      ...(await releaseToKeep(deps, original, preview.rehearsal, operation.signal)),
      preview,
      ...(await previewProtection(operation, BY_DEFAULT, { original, existing, isRehearsal: true })),
      copyOf: await dataToCopy(deps, operation, original),
    };
  }
  const protection = await previewProtection(operation, requested, { original, existing });
  // An existing preview keeps its settings, because they name its own variables and data paths.
  const settings = existing
    ? existing.record.settings
    : await inheritedSettings(deps, operation, { original, branch: identity.branch, by });
  const copyOf = requested.copyData && !existing ? await dataToCopy(deps, operation, original) : undefined;
  const spec = { preview, ...protection, copyOf };
  if (settings && requested.upload) return { ...spec, ...uploadedRelease(settings, requested) };
  return existing ? spec : { ...spec, settings };
}

export async function dataToCopy(
  deps: DeployDeps,
  operation: AppOperation,
  original: ExistingRecord,
): Promise<ReleaseSpec['copyOf']> {
  assertMasterAlive(original, liveMemberNames(await deps.members()));
  return { ...original, release: await inspectRunningRelease(deps, operation, original, original.name) };
}

/** Returns the release of an upload, with the defaults for the questions that `covey up` would ask. */
function uploadedRelease(settings: AppSettings, { upload, paths }: PreviewRequest): Partial<ReleaseSpec> {
  const envInBuilds = settings.source?.kind === 'upload' && settings.source.env_in_builds;
  return {
    commit: upload,
    settings: changeSettings(settings, { source: { upload, envInBuilds }, paths }),
    acceptDefaults: true,
    refresh: true,
  };
}

/**
 * Returns the deploy with a prefix for the hosts that only its release has, or undefined if there are
 * none. The original could not get those hosts later if its preview had them. A branch keeps its hosts,
 * because it may have been written for the preview.
 */
export function withPrefixedNewHosts(
  deploy: RequestedDeploy,
  record: AppRecord,
): RequestedDeploy | undefined {
  const { spec, fetch } = deploy;
  if (!spec.preview || previewCodeOf(record) === 'branch') return undefined;
  const { label, hosts: known } = spec.preview;
  const added = Object.entries(prefixedHosts(record.domains, label)).filter(
    ([host]) => !Object.values(known).includes(host),
  );
  if (added.length === 0) return undefined;
  const hosts = { ...known, ...Object.fromEntries(added) };
  return { ...deploy, spec: { ...spec, preview: { ...spec.preview, hosts } }, fetch: { ...fetch, hosts } };
}

/**
 * Returns the settings of a new preview: those of its original with the other branch, or undefined
 * if the original has none. It gets only the variables that are meant for previews. The others could
 * give an unreviewed branch the credentials of production systems.
 */
async function inheritedSettings(
  deps: Pick<DeployDeps, 'kv' | 'vault'>,
  { app, signal, emit }: AppOperation,
  { original: { name, record }, branch, by }: { original: NamedRecord; branch: string; by: string },
): Promise<AppSettings | undefined> {
  if (!record.settings) return undefined;
  const { variables: current, source, ...others } = record.settings;
  const variables = await createAppVariables(deps).copyForPreview(
    { app: name, owner: record.owner },
    current,
    { app, owner: record.owner },
    by,
    signal,
  );
  const withheld = [...new Set(current?.names.map((each) => each.name))].filter(
    (each) => !isPreviewVariable(each) && !variables?.names.some((own) => own.name === each),
  );
  if (withheld.length > 0) {
    const warning = createWarning('variable-unset', {
      message: `A preview does not get these variables of ${name}: ${withheld.join(', ')}.`,
      fix: `Set a value for new previews with \`covey env set ${name} ${PREVIEW_VARIABLE_PREFIX}NAME=VALUE\`. A copy of the app's database needs the app's password.`,
    });
    emit(warningProgress(app, warning));
  }
  return {
    ...others,
    ...(source && { source: source.kind === 'git' ? { ...source, branch } : source }),
    ...(variables && { variables }),
  };
}

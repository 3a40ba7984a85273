import { normaliseRepo } from '../../../app/identity.ts';
import { parseMoment } from '../../../app/moment.ts';
import { momentLabelOf } from '../../../app/preview.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { renamedRecord } from '../../../app/rename.ts';
import { assertRecordReadable, findApp, loadRecords } from '../../../cluster/records.ts';
import { type AppOperation, runOperation } from '../../../engine/operations/operation.ts';
import { streamMessages } from '../../../engine/operations/progress.ts';
import { commonRequestFields } from '../../../engine/operations/request.ts';
import type { OpenMomentRequest__Output as OpenMomentRequest } from '../../../generated/covey/v1/OpenMomentRequest.ts';
import { parseLifetime } from '../../../lib/durations.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { Problem } from '../../../lib/problem.ts';
import { warningProgress } from '../../../lib/warnings.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { previewBranchOf } from '../../../workflows/preview.ts';
import { linksToNewCopies } from '../../apps/index.ts';
import { resolveAppIdentity } from '../../tenants/index.ts';
import { savedNameOf } from '../backup.ts';
import type { BackupDeps } from '../catalog.ts';
import { deployMoment } from './deploy-moment.ts';
import { findMoment, formatMoment, type Moment, type MomentQuery } from './find-moment.ts';

const DEFAULT_LIFETIME = '1d';

/** Handles `OpenMoment`. It takes no lock of the original, so a long download delays no failover. */
export function openMomentHandler(deps: BackupDeps): RpcHandlers['Cluster']['OpenMoment'] {
  return (request, call) =>
    streamMessages(async (emit) => {
      const { app, at, snapshots, fromBackup, master } = request;
      const { signal, caller } = call;
      assertValidRequest(request);
      const lifetimeMs = parseLifetime(request.lifetime || DEFAULT_LIFETIME);
      const now = Date.now();
      const until = Math.min(now * 1_000, at === '' ? Number.POSITIVE_INFINITY : parseMoment(at, now));
      const records = await loadRecords(deps.kv, signal);
      assertRecordReadable(records, app);
      const existing = records.readable.find(({ name }) => name === app);
      const sources = caller.tenant ? 'snapshots' : 'both';
      const search = { signal, warn: (warning: Problem) => emit(warningProgress(app, warning)) };
      const query = { app, existing, until, snapshots, sources: fromBackup ? 'backups' : sources } as const;
      const moment = await findMoment(deps, query, search);
      const original = await originalOf(deps, query, moment, signal);

      const label = momentLabelOf(moment.at);
      const source = { repo: normaliseRepo(original.record.repo_url), branch: original.record.branch };
      // The address of an app from `covey up` is valid only while there is such an app.
      const readable = existing ? records.readable : [...records.readable, { ...original, index: 0 }];
      const branch = previewBranchOf(source, label);
      const identity = resolveAppIdentity(caller.tenant, { ...source, branch }, { ...records, readable });
      const fields = commonRequestFields(call, { ...request, wait: false, planOnly: false }, emit);

      /** The volumes of the app may have been idle for long, so its targets are shown at the requested time. */
      const linkedUntil = snapshots.length > 0 ? (moment.at + 1) * 1_000 : until;
      const links = (operation: AppOperation) =>
        linksToNewCopies(deps, original, {
          operation,
          by: fields.by,
          copiesData: true,
          deploy: async (own, { target, ...copy }) => {
            const current = findApp(records, target.name);
            const linked = {
              app: target.name,
              existing: current,
              until: linkedUntil,
              snapshots: [],
              sources,
            } as const;
            const found = await findMoment(deps, linked, search);
            await deployMoment(deps, own, {
              ...copy,
              original: await originalOf(deps, linked, found, signal),
              moment: found,
              lifetimeMs: 0,
              protection: { access: '', password: '' },
              master,
            });
          },
        });
      const action = `open ${app} at ${formatMoment(moment.at)}`;
      await runOperation(deps, { ...fields, app: identity.name, kind: 'deploy', action }, (operation) =>
        deployMoment(deps, operation, {
          original,
          moment,
          identity,
          label,
          lifetimeMs,
          protection: request,
          master,
          links: () => links(operation),
        }),
      );
    });
}

function assertValidRequest({ app, at, snapshots, fromBackup, access }: OpenMomentRequest): void {
  const invalid = (message: string, hint: string) => new CoveyError('invalid', message, { hint });
  if (app === '') throw invalid('No app was specified.', 'Run `covey app open APP --at TIME`.');
  if (snapshots.length > 0 && (at !== '' || fromBackup))
    throw invalid(
      '`--snapshot` cannot be used together with `--at` or `--from-backup`.',
      'Omit them, because the name of a snapshot already specifies the data.',
    );
  if (!['', 'sign-in', 'password'].includes(access))
    throw invalid(
      'An opened moment has real data and secrets, so it is always private.',
      'Use "sign-in" or "password".',
    );
}

/**
 * Returns the app whose preview the copy becomes.
 * @throws CoveyError `refused` if the copy would not belong to the owner of the backup's data
 */
async function originalOf(
  { backups }: BackupDeps,
  { app, existing }: MomentQuery,
  moment: Moment,
  signal: AbortSignal,
): Promise<NamedRecord> {
  if (!('backup' in moment)) return existing ?? { name: app, record: moment.release.record };
  const saved = await backups.recordOf(moment.backup.id, signal);
  if ((saved.owner ?? null) !== (existing?.record.owner ?? null))
    throw new CoveyError(
      'refused',
      `The backup of ${app} belongs to another owner than a copy of that app would.`,
      {
        hint: `Ask the owner to deploy the app, then run \`covey backup restore ${app}\`.`,
      },
    );
  return (
    existing ?? { name: app, record: renamedRecord({ from: savedNameOf(moment.backup), to: app }, saved) }
  );
}

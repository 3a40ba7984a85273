import { appModelOf } from '../../../app/model.ts';
import type { ExistingRecord } from '../../../cluster/records.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import type { RequestedDeploy } from '../deploy/stages.ts';

/**
 * Returns the node that runs the copy: the app's slave, or its master if it has none.
 * @throws CoveyError `refused` if the request cannot be rehearsed, `unavailable` if the slave is down
 */
export function admitRehearsal(
  { operation, spec, settings, live }: RequestedDeploy,
  { name, record }: ExistingRecord,
): string {
  const refusal = (reason: string, hint: string, code: CoveyError['code'] = 'refused') =>
    new CoveyError(code, `Cannot rehearse a release of ${name}: ${reason}.`, { hint });
  if (spec.master !== record.master || spec.data.from !== 'volumes')
    throw refusal('the request also moves the app', 'Move the app first, or rehearse on its current nodes.');
  if (record.importing || spec.importing)
    throw refusal('its import has not finished', 'Try again after the import.');
  if (spec.preview || record.trial)
    throw refusal('it is a preview', 'Deploy the preview without a rehearsal.');
  if (!appModelOf(record).adaptsProject && settings)
    throw refusal('the request also adopts the app', 'Adopt the app first.');
  if (spec.update)
    throw refusal(
      'update.sh would run outside the copy, and could change the live app',
      'Run the migration in a service of the compose file, or deploy without a rehearsal.',
    );
  if (spec.otherTags && !appModelOf(record).adaptsProject)
    throw refusal(
      'only an app with settings can be tested with another tag',
      `Change the tag in a branch, and run \`covey app preview ${name} BRANCH\`.`,
    );
  const node = record.slave ?? record.master;
  if (!live.includes(node))
    throw refusal(
      `its replica ${node} is not alive`,
      `Start ${node}, or check its network connection.`,
      'unavailable',
    );
  if (record.slave !== null && spec.slave !== record.slave)
    throw refusal(
      'the request also changes its replica',
      'Change the replica first, or rehearse on its current nodes.',
    );
  if (node === record.master) {
    const message = `${name} has no replica, so the copy runs on ${node} and may slow down the live app.`;
    operation.emit(warningProgress(name, createWarning('rehearsal-on-master', { node, message })));
  }
  return node;
}

import { assertNewAppName } from '../../../app/settings/name.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { clusterMethods } from '../../../rpc/proto.ts';
import { listApps } from '../../names/resolve.ts';
import { candidateApps, type UpTarget } from '../../up/target.ts';
import { type ImportContext, importSourceOf } from '../context.ts';

/**
 * Returns the app to import into. It exists only if an import from the same source was interrupted.
 * @throws CoveyError `conflict` if the name is taken, `invalid` if it is not valid
 */
export async function findImportTarget(context: ImportContext, name: string): Promise<UpTarget> {
  const { session, flags } = context;
  const [app] = candidateApps(name, {}, await listApps(session));
  if (app === undefined) {
    assertNewAppName(name);
    return { name };
  }
  if (app.name === name && app.importing === importSourceOf(context)) {
    const stored = await session.connection.call(
      clusterMethods.Settings,
      { app: name },
      { signal: session.signal },
    );
    return { name, existing: { app, stored } };
  }
  const destroy = `\`covey app destroy ${app.name}\``;
  if (app.importing !== '')
    throw new CoveyError(
      'conflict',
      `The name ${name} is taken by an unfinished import from ${app.importing}.`,
      {
        hint: `Choose another name with \`--name\`, or abandon that import with ${destroy}.`,
      },
    );
  const earlier = flags.rehearse ? ` If it is an earlier rehearsal, remove it with ${destroy}.` : '';
  throw new CoveyError('conflict', `The name ${name} is taken by the app ${app.name}.`, {
    hint: `Choose another name with \`--name\`.${earlier}`,
  });
}

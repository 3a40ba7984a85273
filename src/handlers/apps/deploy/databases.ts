import {
  type DatabaseConversion,
  type DatabaseProblem,
  describeMismatch,
  findDatabaseChanges,
} from '../../../app/databases/changes.ts';
import { userSettingsOf } from '../../../app/model.ts';
import { deployDirectory } from '../../../app/record.ts';
import { databasesResult } from '../../../engine/actions/databases/steps.ts';
import type { NodeSurvey } from '../../../engine/actions/survey.ts';
import { surveyNode } from '../../../engine/operations/survey.ts';
import type { DeployInput } from '../../../engine/planner/deploy-input.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { DeployDeps, PlacedDeploy } from './stages.ts';

/**
 * Checks that the databases of the next release can use the present data. It runs no step unless the
 * image of a database may change, and never in a failover.
 * @throws CoveyError `refused` if they cannot. An app without settings only gets warnings, because its
 *   update.sh may upgrade the data.
 */
export async function checkDatabases(
  deps: DeployDeps,
  deploy: PlacedDeploy,
  input: DeployInput,
): Promise<Pick<DeployInput, 'conversions'> & { warnings: Problem[] }> {
  const { operation, spec, old, record } = deploy;
  const { data, prepared, images, release, oldSurvey = input.survey } = input;
  if (old === undefined || data.from === 'replicas' || record.importing) return { warnings: [] };
  const running = databaseImagesOf(oldSurvey);
  const next = { ...images?.services, ...prepared?.ids };
  const mayChange = ([service, id]: [string, string]) =>
    next[service] === undefined ? !release.unchanged.includes(service) : next[service] !== id;
  const changing = Object.fromEntries(Object.entries(running).filter(mayChange));
  if (Object.keys(changing).length === 0) return { warnings: [] };

  const { name, project } = spec.identity;
  const action = { kind: 'databases', project, ...(record.owner && { owner: record.owner }) } as const;
  const inspect = async (
    node: string,
    title: string,
    fields: { folder: string; images: typeof next; except?: typeof next },
  ) => databasesResult.parse(await operation.prepare(node, title, { ...action, ...fields }));
  const after = await inspect(record.master, 'inspect the new database images', {
    folder: input.releaseDir,
    images: next,
    except: running,
  });
  if (after.length === 0) return { warnings: [] };
  const folder = deployDirectory(deps.deployRoot, name, old);
  const before = await inspect(old.master, 'inspect the data of the databases', { folder, images: running });
  // A rollback restores these volumes to a state that the target release has written.
  const restored = data.from === 'snapshots' ? data.choices.map(({ volume }) => volume) : [];
  const staying = before.filter(
    (each) => each.service in changing && !restored.includes(each.data?.location.source ?? ''),
  );
  const { conversions, problems } = findDatabaseChanges(staying, after);
  for (const conversion of conversions) {
    const obstacle = findObstacle(input, conversion);
    if (obstacle === undefined) continue;
    const message = `${describeMismatch(conversion.before, conversion.after)} ${obstacle.message}`;
    problems.push({ service: conversion.after.service, message, fix: obstacle.fix });
  }
  const isManaged = userSettingsOf(record) !== undefined;
  const refusal = problems.find(({ isWarning }) => !isWarning);
  if (refusal && isManaged) throw new CoveyError('refused', refusal.message, { hint: refusal.fix });
  return {
    ...(isManaged && conversions.length > 0 && { conversions: { list: conversions, images: running } }),
    warnings: problems.map(({ service, message, fix }) =>
      createWarning('database-incompatible', { subject: service, message, fix }),
    ),
  };
}

const databaseImagesOf = ({ containers }: NodeSurvey): Record<string, string> =>
  Object.fromEntries(containers.flatMap(({ service, databaseImage: id }) => (id ? [[service, id]] : [])));

/**
 * Returns the database images of a new preview's original, if the preview has other ones. Only the
 * original's own nodes have the release that a conversion needs.
 */
export async function findOriginalDatabases(
  { operation }: PlacedDeploy,
  { copyOf, record, prepared, images }: DeployInput,
): Promise<DeployInput['originalDatabases']> {
  if (copyOf === undefined || ![copyOf.record.master, copyOf.record.slave].includes(record.master))
    return undefined;
  const { name } = copyOf;
  const query = { operation, name, volumes: [], title: `inspect the containers of ${name}`, source: name };
  const running = databaseImagesOf(await surveyNode(copyOf.record.master, query));
  const next = { ...images?.services, ...prepared?.ids };
  return Object.entries(running).every(([service, id]) => next[service] === id) ? undefined : running;
}

/** Returns why this deploy cannot convert a database, or could not undo the conversion. */
function findObstacle(
  { identity, existing, record, jointlyWritten = [] }: DeployInput,
  { before }: DatabaseConversion,
): Omit<DatabaseProblem, 'service'> | undefined {
  const { type, source } = before.data.location;
  const old = existing?.record;
  if (userSettingsOf(record) === undefined)
    return {
      message: 'covey converts only the databases of apps with settings.',
      fix: `Run \`covey app adopt ${identity.name}\` before you change the image.`,
    };
  if (old?.master !== record.master)
    return {
      message: 'covey cannot convert the data during a move.',
      fix: `Deploy this release on ${old?.master}. Then move the app.`,
    };
  if (type !== 'volume' || ![old, record].every(({ volumes }) => volumes.includes(source)))
    return {
      message: `covey cannot take a snapshot of ${source}, so it could not undo a conversion.`,
      fix: 'Deploy the old image once with `--data PATH` for that mount. Then change the image.',
    };
  if (jointlyWritten.includes(source))
    return {
      message: `Another app writes to volume ${source}, so covey could not undo a conversion.`,
      fix: "Make the other app's mount read-only, or remove it.",
    };
  return undefined;
}

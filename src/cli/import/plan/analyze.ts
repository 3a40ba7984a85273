import { appNameFrom, assertNewAppName } from '../../../app/settings/name.ts';
import { defaultDriver } from '../../../config/schema.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { assertPeerSupported } from '../../../rpc/peer-support.ts';
import { clusterMethods } from '../../../rpc/proto.ts';
import { listApps, loadAppSettings } from '../../names/resolve.ts';
import { terminalPrompt } from '../../prompt.ts';
import { analyzeDirectory, type DirectoryAnalysis } from '../../up/analyze.ts';
import { assertDeployable, findOwner } from '../../up/from-directory.ts';
import { type DirectoryToDeploy, readCoveyExtension } from '../../up/source.ts';
import { candidateApps, type UpTarget } from '../../up/target.ts';
import { type ImportContext, importSourceOf } from '../context.ts';
import { currentContainersOf } from '../discover/project.ts';
import { additionalDataPaths } from './data-map.ts';
import { chooseExcludedPaths, downloadSource, pathsInSource } from './download.ts';
import {
  assertOnlyChosenHosts,
  assertOnlyChosenStorage,
  portsClosedInRehearsal,
  rehearsalNameOf,
  volumesEmptiedInRehearsal,
} from './rehearsal.ts';
import { readRunningSettings } from './running-settings.ts';

export interface AnalyzedImport {
  source: DirectoryToDeploy;
  target: UpTarget;
  analysis: DirectoryAnalysis;
  /** The paths that were not downloaded, relative to the root. */
  excluded: string[];
  /** The names of the variables whose values come from the containers. */
  recovered: string[];
  /** The volumes that start empty, because a rehearsal must not write to their storage. */
  emptied: string[];
}

/** Downloads the source without its data, and analyzes it as `covey up` does. */
export async function analyzeImport(context: ImportContext, scratch: string): Promise<AnalyzedImport> {
  const { session, project, flags } = context;
  const { connection, signal } = session;
  const guessed = await chooseExcludedPaths(context, []);
  const root = await downloadSource(context, scratch, guessed);
  const running = await readRunningSettings(context, { scratch, root });
  // An empty list declines the domains that the compose file suggests.
  const domains = flags.rehearse ? { domain: flags.domain ?? [] } : {};
  const found = { ...flags, ...running.flags, ...domains };
  const extension = await readCoveyExtension(root, found, signal);
  const defaultName = () => extension.name ?? appNameFrom(flags.project ?? project.root);
  const name = flags.name ?? (flags.rehearse ? rehearsalNameOf(defaultName()) : defaultName());
  const target = await findImportTarget(context, name);
  const stored = target.existing?.stored;
  const baseDomain = stored ? '' : (await connection.call(clusterMethods.BaseDomain, {}, { signal })).domain;
  const owner = await findOwner(session, target);
  const app = { name, driver: defaultDriver, stored, owner, baseDomain, isImport: true };

  // The first analysis asks nothing. It reveals the settings that only an import needs.
  const probe = await analyzeDirectory({ root, named: root, extension, flags: found }, app, signal);
  const released = (probe.result.summary?.paths ?? [])
    .filter(({ protection }) => protection === 'release')
    .map(({ path }) => path);
  const isWrongGuess = pathsInSource(context, released).some((path) => guessed.includes(path));
  const excluded = isWrongGuess ? await chooseExcludedPaths(context, released) : guessed;
  if (isWrongGuess) await downloadSource(context, scratch, excluded);

  const { emptied, ...added } = importOnlyFlags(context, probe);
  const source = { root, named: root, extension, flags: { ...found, ...added } };
  const prompt = flags.yes ? undefined : terminalPrompt(signal);
  const analysis = await analyzeDirectory(source, { ...app, prompt }, signal);
  assertDeployable({ ...analysis, result: { ...analysis.result, dir: importSourceOf(context) } });
  await assertPeerSupported(session);
  if (flags.rehearse) {
    assertOnlyChosenStorage(analysis.result.summary?.paths ?? [], flags.share ?? []);
    assertOnlyChosenHosts(
      analysis.result.release?.domains ?? [],
      analysis.settings.domains.map(({ host }) => host),
    );
  }
  return { source, target, analysis, excluded, emptied, recovered: running.recovered };
}

function importOnlyFlags(
  { project, flags }: ImportContext,
  { result, config }: DirectoryAnalysis,
): { data: string[]; unpublish: number[]; emptied: string[] } {
  const { paths = [], ports = [] } = result.summary ?? {};
  const accepted = [...(flags.leave ?? []), ...(flags.hostPath ?? []), ...(flags.cache ?? [])];
  const services = Object.keys(config?.services ?? {});
  const input = { root: project.root, containers: currentContainersOf(project), paths, accepted };
  const closed = flags.rehearse ? portsClosedInRehearsal(ports, flags.publish ?? []) : [];
  const located = (result.release?.outside?.storage ?? []).map(({ key }) => key);
  const storage = { containers: input.containers, located, shared: flags.share ?? [] };
  const emptied = flags.rehearse ? volumesEmptiedInRehearsal(paths, storage) : [];
  return {
    emptied,
    data: [...(flags.data ?? []), ...additionalDataPaths(input, services), ...emptied],
    unpublish: [...(flags.unpublish ?? []), ...closed],
  };
}

/**
 * Returns the app to import into. It exists only if an import from the same source was interrupted.
 * @throws CoveyError `conflict` if the name is taken, `invalid` if it is not valid
 */
async function findImportTarget(context: ImportContext, name: string): Promise<UpTarget> {
  const { session, flags } = context;
  const [app] = candidateApps(name, {}, await listApps(session));
  if (app === undefined) {
    assertNewAppName(name);
    return { name };
  }
  if (app.name === name && app.importing === importSourceOf(context)) {
    const stored = await loadAppSettings(name, session);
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

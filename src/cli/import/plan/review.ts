import { formatSize } from '../../../lib/bytes.ts';
import { CoveyError, ignoreCode } from '../../../lib/errors.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { clusterMethods } from '../../../rpc/proto.ts';
import { print, printJson, sanitizeLine } from '../../output.ts';
import { nodesOfPlan, printPlanned } from '../../up/deploy.ts';
import { alignedSection } from '../../up/summary-text.ts';
import { type ImportContext, importSourceOf } from '../context.ts';
import { currentContainersOf, helperImagesOf } from '../discover/project.ts';
import type { RemoteHost } from '../remote.ts';
import type { ImportPlan } from './plan-import.ts';

/** The data grows during the import, and the filesystem needs space for its metadata. */
const SPACE_FACTOR = 1.1;

const REHEARSAL_NOTES = [
  'The copy runs with the real variables and data. It can send mail, call APIs and run scheduled jobs. Replace credentials with `--env`.',
  "The copy does not get the original's domains or published ports.",
];

const emptiedNote = (volume: string): string =>
  `The copy gets an empty volume for ${volume}, because the original writes to that storage. To let both write there, pass \`--share ${shellQuote(volume)}\`.`;

/**
 * Prints the findings and the summary.
 * @throws CoveyError `refused` if the data does not fit on the master
 */
export async function reviewImport(context: ImportContext, plan: ImportPlan): Promise<void> {
  const { host, project, session } = context;
  const paths = plan.data.copies.map(({ hostPath }) => hostPath);
  const sizes = await measureDirectories(
    host,
    { paths, helperImages: helperImagesOf(project) },
    session.signal,
  );
  const found = findingsOf(context, plan, sizes);
  if (session.json) printJson({ found });
  else print(`\n${findingLines(found).join('\n')}`);
  printPlanned(session, plan.planned, { isAdoption: true, hasSteps: false });
  // A resumed import has already used a part of the space.
  if (!plan.isResumed)
    await assertEnoughSpace(
      context,
      plan,
      [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0),
    );
}

function findingsOf(context: ImportContext, plan: ImportPlan, sizes: ReadonlyMap<string, number>) {
  const { project, flags } = context;
  const { copies, left, writableInSource } = plan.data;
  return {
    source: importSourceOf(context),
    project: project.name,
    files: project.files,
    profiles: plan.request.project?.profiles ?? [],
    containers: currentContainersOf(project).map(({ service, name, image, imageId, isRunning }) => ({
      service,
      name,
      image,
      imageId,
      running: isRunning,
    })),
    copied: copies.map((copy) => ({ ...copy, bytes: sizes.get(copy.hostPath) ?? null })),
    copiedWithSource: writableInSource,
    left,
    variablesFromContainers: plan.recovered,
    differences: plan.differences,
    notes: flags.rehearse ? [...REHEARSAL_NOTES, ...plan.emptied.map(emptiedNote)] : [],
  };
}

function findingLines(found: ReturnType<typeof findingsOf>): string[] {
  const list = (title: string, items: readonly string[]) =>
    alignedSection(
      title,
      items.map((item) => [item]),
    );
  return [
    sanitizeLine(`found: the compose project ${found.project} in ${found.source}`),
    ...list('compose files', found.files),
    ...list('profiles', found.profiles),
    ...alignedSection(
      'containers',
      found.containers.map(({ name, image, running }) => [name, image, running ? 'running' : 'stopped']),
    ),
    ...alignedSection('data to copy', [
      ...found.copied.map(({ path, hostPath, bytes }) => [
        path,
        hostPath,
        bytes === null ? 'size unknown' : formatSize(bytes),
      ]),
      ...found.copiedWithSource.map((path) => [path === '.' ? path : `./${path}`, 'with the source', '']),
    ]),
    ...alignedSection(
      'NOT COPIED',
      found.left.map(({ path, hostPath }) => [path, hostPath]),
    ),
    ...list(
      'variables from the containers, because the env files lack them or differ',
      found.variablesFromContainers,
    ),
    ...list('differences from the compose file', found.differences),
    ...list('rehearsal', found.notes),
  ];
}

async function assertEnoughSpace({ session }: ImportContext, plan: ImportPlan, bytes: number): Promise<void> {
  const { master } = nodesOfPlan(plan.planned.plan);
  const { nodes } = await session.connection.call(clusterMethods.Nodes, {}, { signal: session.signal });
  // A tenant does not see the load. The master also checks its free space during the copy.
  const load = nodes.find(({ name }) => name === master)?.load;
  const needed = Math.ceil(bytes * SPACE_FACTOR);
  if (!load || load.storeBytes === 0 || load.storeFreeBytes >= needed) return;
  throw new CoveyError(
    'refused',
    `The data of ${plan.app} needs ${formatSize(needed)}, but the volume store of ${master} has ${formatSize(load.storeFreeBytes)} free.`,
    { hint: 'Free some space, choose another node with `--master`, or leave a path behind with `--leave`.' },
  );
}

/** Prints one line for each argument. `du` also fails if a file vanishes, but prints the total. */
const MEASURE = `command -v du >/dev/null || exit
for path; do set -- $(du -sk "$path/." 2>/dev/null); echo "$1"; done`;

/**
 * Returns the bytes that each directory occupies. The files may belong to any user, so `du` runs as
 * root, if necessary in a container. The map is empty if no image has `du`.
 */
async function measureDirectories(
  host: RemoteHost,
  { paths, helperImages }: { paths: readonly string[]; helperImages: readonly string[] },
  signal: AbortSignal,
): Promise<Map<string, number>> {
  const targets = paths.map((_, index) => `/covey-measured/${index}`);
  const mounts = paths.map(
    (path, index) =>
      `--mount=type=bind,"source=${path.replaceAll('"', '""')}",target=${targets[index]},readonly`,
  );
  const run = ['docker', 'run', '--rm', '--network=none', '--user=0', '--entrypoint=sh', ...mounts];
  const commands = [
    ['sh', '-c', `[ "$(id -u)" = 0 ] || exit\n${MEASURE}`, 'sh', ...paths],
    ...helperImages.map((image) => [...run, image, '-c', MEASURE, 'sh', ...targets]),
  ];
  for (const argv of paths.length === 0 ? [] : commands) {
    const output = await host.run(argv, { signal }).catch(ignoreCode('failed'));
    if (output === undefined) continue;
    const kibibytes = output.split('\n').map((line) => Number.parseInt(line, 10));
    const sizes = paths.map((path, index) => [path, (kibibytes[index] ?? Number.NaN) * 1024] as const);
    return new Map(sizes.filter(([, bytes]) => !Number.isNaN(bytes)));
  }
  return new Map();
}

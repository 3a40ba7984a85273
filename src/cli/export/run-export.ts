import { posix } from 'node:path';
import type { ExportedProject } from '../../app/export/project.ts';
import { exportedSitesOf } from '../../app/export/proxy.ts';
import { formatSize } from '../../lib/bytes.ts';
import { CoveyError } from '../../lib/errors.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { STALL_LIMIT_MS } from '../../lib/stalls.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { print, printJson, sanitizeLine } from '../output.ts';
import type { CliSession } from '../session.ts';
import { type Destination, openDestination } from './destination.ts';
import {
  type ExportedApp,
  type GeneratedFile,
  generateFiles,
  imageDirectoryOf,
  overrideFileOf,
  placeApps,
} from './generated-files.ts';
import { assertCombinable, assertReplaceable } from './guard.ts';
import { EXPORT_MARKER, type ExportMarker } from './marker.ts';
import { receiveDirectory, receiveImage } from './receive.ts';

export interface ExportFlags {
  with?: string[];
  without?: string[];
  overwrite?: boolean;
  identity?: string;
}

/** covey's own files in the root of a release. */
const RELEASE_FILES = [
  '.git',
  'covey.compose.yml',
  'covey.values.yml',
  'covey.logging.yml',
  '.covey-files.json',
];

/** Runs `covey app export`. */
export async function runExport(
  session: CliSession,
  app: string,
  location: string,
  flags: ExportFlags,
): Promise<void> {
  const project = await loadProject(session, app);
  const targets = await Promise.all(selectTargets(project, flags).map((name) => loadProject(session, name)));
  assertCombinable([project, ...targets]);
  const apps = placeApps(project, targets);
  const destination = await openDestination(location, { identity: flags.identity, signal: session.signal });
  try {
    await assertReplaceable(destination, app, flags.overwrite ?? false);
    const result = await writeExport({ session, destination }, apps);
    report(session, apps, { directory: destination.name, ...result });
  } finally {
    await destination.close();
  }
}

async function loadProject({ connection, signal }: CliSession, app: string): Promise<ExportedProject> {
  const { project } = await connection.call(
    clusterMethods.ExportProject,
    { app },
    { signal, deadline: STALL_LIMIT_MS },
  );
  return JSON.parse(project.toString());
}

/** A target that also serves others may have their data, so it is exported only on request. */
function selectTargets(
  { app, links }: ExportedProject,
  { with: wanted = [], without = [] }: ExportFlags,
): string[] {
  const unknown = [...wanted, ...without].find((name) => !links.some(({ target }) => target === name));
  if (unknown !== undefined) throw new CoveyError('invalid', `${app} has no link to ${unknown}.`);
  const undecided = links.find(
    ({ target, isExclusive }) => !isExclusive && ![...wanted, ...without].includes(target),
  );
  if (undecided)
    throw new CoveyError(
      'refused',
      `${app} has a link to ${undecided.target}, which may also have the data of others.`,
      {
        hint: `Add \`--with ${shellQuote(undecided.target)}\` to export all of its data too, or \`--without ${shellQuote(undecided.target)}\`.`,
      },
    );
  return [...new Set(links.map(({ target }) => target))].filter((target) => !without.includes(target));
}

async function createSnapshots(
  { connection, signal }: CliSession,
  apps: readonly ExportedApp[],
): Promise<string[]> {
  const names: string[] = [];
  for (const { project } of apps.filter(({ layout }) => layout.copies.length > 0)) {
    const request = { app: project.app, expires: true, wait: true };
    for await (const { outcome } of connection.stream(clusterMethods.Snapshot, request, { signal }))
      names.push(...(outcome?.snapshots ?? []));
  }
  return names;
}

const WRITE_SCRIPT = `inside "$(dirname -- "$1")"; mkdir -p -- "$(dirname -- "$1")"; rm -f -- "$1"
(umask 077; cat > "$1"); chown "$user" -- "$1"; chmod "$2" -- "$1"`;

async function writeExport(
  transfer: { session: CliSession; destination: Destination },
  apps: [ExportedApp, ...ExportedApp[]],
): Promise<{ at: number; sentBytes: number }> {
  const { session, destination } = transfer;
  const [main] = apps;
  const write = (path: string, { content, isPrivate }: GeneratedFile) =>
    destination.run(WRITE_SCRIPT, [path, isPrivate ? '600' : '644'], {
      label: `Writing ${path}`,
      input: content,
    });
  const writeMarker = (isComplete: boolean) => {
    const { app, path, composeFiles } = main.project;
    const files = [...composeFiles, overrideFileOf(main, 'export')].map((file) =>
      posix.relative(`/${path}`, `/${file}`),
    );
    return write(EXPORT_MARKER, {
      content: `${JSON.stringify({ app, isComplete, path, files } satisfies ExportMarker)}\n`,
    });
  };
  const files = new Map(
    apps.flatMap((app) =>
      [...generateFiles(app, apps)].map(([path, file]) => [posix.join(app.root, path), file] as const),
    ),
  );
  const copies = apps.flatMap((app) =>
    app.layout.copies.map((copy) => ({ ...copy, app, to: posix.join(app.root, copy.to) })),
  );
  const others = [
    ...[EXPORT_MARKER, ...files.keys()],
    ...apps.flatMap(({ root, layout }) =>
      [layout.own, ...RELEASE_FILES].map((path) => posix.join(root, path)),
    ),
    ...copies.flatMap(({ to, file }) =>
      file ? ['', '-wal', '-journal'].map((end) => posix.join(to, `${file}${end}`)) : to,
    ),
  ];
  await writeMarker(false);
  // Until the export is complete, Compose fails instead of starting on a mixture of two moments.
  const prepare = 'inside "$1"; rm -f -- "$1"; inside "$2"; install -d -m 700 -- "$2"; chown "$user" -- "$2"';
  await destination.run(prepare, [overrideFileOf(main, 'export'), main.layout.own], {
    label: `Writing ${destination.name}`,
  });

  let bytes = 0;
  const startOf = ({ project }: ExportedApp) => ({ app: project.app, deployId: project.deployId });
  const announce = (what: string) => session.json || print(sanitizeLine(`Copying ${what}`));
  for (const app of apps) {
    // A volume with the code of the whole project has the newer files.
    if (!copies.some(({ to, file }) => to === app.root && !file))
      bytes += await receiveDirectory(transfer, { start: startOf(app), to: app.root, others });
    for (const [service, { image }] of Object.entries(app.project.services)) {
      if (!image) continue;
      announce(`the image of ${service}`);
      const directory = posix.join(app.root, imageDirectoryOf(app, service));
      bytes += await receiveImage(transfer, { ...startOf(app), image: image.id }, directory);
    }
  }
  const at = Date.now();
  const snapshots = await createSnapshots(session, apps);
  for (const { app, volume, part, to, file } of copies) {
    const snapshot = snapshots.find((name) => name.startsWith(`${volume}@`));
    if (snapshot === undefined)
      throw new CoveyError('failed', `No snapshot of volume ${volume} was created.`);
    announce(posix.join(to, file ?? ''));
    bytes += await receiveDirectory(transfer, {
      start: { ...startOf(app), snapshot, part },
      to,
      file,
      others,
    });
  }
  const last = overrideFileOf(main, 'export');
  for (const [path, file] of [...files].toSorted(([a], [b]) => Number(a === last) - Number(b === last)))
    await write(path, file);
  // The project's own rules may include files that git ignores.
  const readRules = '[ -L .coveyignore ] || [ ! -f .coveyignore ] || cat .coveyignore';
  const own = await destination.run(readRules, [], { label: 'Reading .coveyignore' });
  const ownLines = own.split('\n').filter(Boolean);
  const added = ignoredPathsOf(main).map((path) => `/${path}`);
  const lines = [...ownLines.filter((line) => !added.includes(line)), ...added];
  await write('.coveyignore', { content: `${lines.join('\n')}\n` });
  await writeMarker(true);
  return { at, sentBytes: bytes };
}

/** `covey up` builds an image from its source again. */
const ignoredPathsOf = (app: ExportedApp): string[] => [
  EXPORT_MARKER,
  overrideFileOf(app, 'standalone'),
  ...Object.entries(app.project.services).flatMap(([service, { image }]) =>
    image?.isBuilt ? imageDirectoryOf(app, service) : [],
  ),
];

function report(
  session: CliSession,
  apps: [ExportedApp, ...ExportedApp[]],
  result: { directory: string; at: number; sentBytes: number },
): void {
  const [{ project }] = apps;
  const { hosts } = exportedSitesOf(project);
  const names = apps.map((each) => each.project.app);
  const left = apps.flatMap(({ project: { app, summary, links, settings, entrances, volumes } }) => [
    ...summary.paths
      .filter(
        ({ protection, volume = '' }) =>
          !['release', 'cache'].includes(protection) && !volumes.includes(volume),
      )
      .map(({ path }) => `${path} of ${app} is not in a replicated volume, so it was not exported.`),
    ...links
      .filter(({ target }) => app !== project.app || !names.includes(target))
      .map(({ target, host }) => `${app} reaches ${target} as ${host}, which the export does not provide.`),
    ...[...new Set(entrances.flatMap(({ site }) => site?.host ?? []))]
      .filter((host) => app !== project.app || !hosts.some((each) => each.host === host))
      .map((host) => `The export does not serve ${host}.`),
    ...Object.keys(settings.cron ?? {}).map((job) => `Compose does not run the cron job ${job} of ${app}.`),
  ]);
  if (session.json) {
    printJson({ exported: { apps: names, ...result, sites: hosts, warnings: left } });
    return;
  }
  const lines = [
    `Exported ${names.join(' and ')} to ${result.directory} (${formatSize(result.sentBytes)} sent). ${project.app} is unchanged.`,
    'Run `docker compose up --detach` in that directory.',
    ...hosts.map(({ host, url, isPublic }) =>
      isPublic ? `It then serves ${url}.` : `${host} is private, so it is served only at ${url}.`,
    ),
    ...left.map((line) => `warning: ${line}`),
  ];
  print(lines.map(sanitizeLine).join('\n'));
}

// Checks that an export overwrites nothing that exists only in its directory, and hands over no other data.
import type { ExportedProject } from '../../app/export/project.ts';
import { CoveyError } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import type { Destination } from './destination.ts';
import { EXPORT_MARKER, exportMarkerSchema } from './marker.ts';

/** Prints the marker, the first entry, the first file that is newer than the marker, and the containers that use the directory. */
const INSPECT_SCRIPT = `[ ! -f "$1" ] || cat -- "$1"; printf '\\0'
ls -A | head -n 1; printf '\\0'
[ ! -f "$1" ] || find . -mindepth 1 -cnewer "$1" ! -path "./$1" -print -quit; printf '\\0'
{ docker ps --format '{{.Names}} {{.Label "com.docker.compose.project.working_dir"}}/' 2> /dev/null || true; } |
  while read -r name directory; do case $directory in "$top"/*) echo "$name" ;; esac; done`;

/** @throws CoveyError `refused` */
export async function assertReplaceable(
  destination: Destination,
  app: string,
  overwrite: boolean,
): Promise<void> {
  const { name } = destination;
  const output = await destination.run(INSPECT_SCRIPT, [EXPORT_MARKER], { label: `Reading ${name}` });
  const [text = '', entry, changed, containers] = output.split('\0').map((part) => part.trim());
  const marker = readJson(text, exportMarkerSchema);
  if (entry && marker?.app !== app)
    throw new CoveyError('refused', `${name} is not empty, and is not an export of ${app}.`, {
      hint: 'Choose a new directory.',
    });
  if (containers)
    throw new CoveyError(
      'refused',
      `Containers use the data in ${name}: ${containers.replaceAll('\n', ', ')}.`,
      {
        hint: 'Run `docker compose down` there first.',
      },
    );
  if (changed && marker?.isComplete && !overwrite)
    throw new CoveyError('refused', `${name} has changed since the last export, for example in ${changed}.`, {
      hint: 'Add `--overwrite` to discard those changes, or choose a new directory.',
    });
}

/** The apps become one Compose project, in which a name has one meaning. Errors: `refused`. */
export function assertCombinable(projects: readonly ExportedProject[]): void {
  for (const [at, project] of projects.entries())
    for (const other of projects.slice(0, at)) {
      const services = Object.keys(project.services).filter((name) => name in other.services);
      const secrets = Object.keys(project.secrets).filter((name) => name in other.secrets);
      const variables = Object.entries(project.values).flatMap(([name, value]) =>
        at > 0 &&
        other === projects[0] &&
        !/^(COMPOSE|COVEY)_/.test(name) &&
        (other.values[name] ?? value) !== value
          ? name
          : [],
      );
      const names = [...services, ...secrets, ...variables];
      if (names.length > 0)
        throw new CoveyError(
          'refused',
          `${other.app} and ${project.app} cannot be one project, because both have ${names.join(', ')}.`,
          {
            hint: `Add \`--without ${project.app}\`, and export that app into another directory.`,
          },
        );
    }
}

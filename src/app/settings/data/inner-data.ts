import { posix } from 'node:path';
import type { MountFacts, SourceFile } from '../context.ts';
import { isCodeFile, isDatabaseName, isPlaceholderFile } from './classify.ts';
import { databaseOfCompanion } from './file-volumes.ts';

/** A database in such a directory belongs to the source. */
const SAMPLE_DIRECTORY = /^(tests?|__tests__|spec|e2e|testdata|fixtures|seeds?|examples?|samples?|docs?)$/i;
const COPY_OF_FILE = /[._-](bak|backup|old|orig|example|sample|template|dist)([.]|$)/i;

/** Unlike `data` or `media`, these names are data unless they contain code. */
const UPLOAD_DIRECTORY = /^(uploads|storage|pgdata|pb_data)$/;
/** Laravel's compiled views, and the pages that keep a web server from listing a directory. */
const GENERATED_CODE = /^framework\/|(^|\/)index[.](html?|php)$/;

/** A database server has its files next to one of these. */
const SERVER_MARKER = /^(PG_VERSION|ibdata1|aria_log_control|WiredTiger)$/;

/** Frameworks add migrations and schemas to these directories, and those must be deployed. */
const SCHEMA_DIRECTORY = /^(db|database|prisma|drizzle)$/;

/**
 * Returns the files and directories with data inside a directory of code, relative to it. A database
 * stands for its directory if that has nothing else, so that the app can add and replace files there.
 * @param isTaken whether a path overlaps one whose storage is decided elsewhere
 */
export function findInnerData({ files = [] }: MountFacts, isTaken: (path: string) => boolean): string[] {
  const inside = (directory: string) =>
    files.flatMap(({ path }) => (path.startsWith(`${directory}/`) ? [path.slice(directory.length + 1)] : []));
  const candidates = files.filter(
    ({ path }) => !ancestorsOf(path).some((each) => SAMPLE_DIRECTORY.test(posix.basename(each))),
  );
  const databases = candidates.filter(isDatabase).map(({ path }) => path);
  const hasOnlyDatabases = (directory: string) =>
    inside(directory).every(
      (path) =>
        isPlaceholderFile(posix.basename(path)) ||
        databases.includes(databaseOfCompanion(`${directory}/${path}`)),
    );
  const parentsOf = (paths: readonly string[]) => paths.flatMap((path) => ancestorsOf(path).slice(-1));
  const paths = candidates.map(({ path }) => path);
  const directories = [
    ...new Set([
      ...[...new Set(paths.flatMap(ancestorsOf))]
        .filter((each) => UPLOAD_DIRECTORY.test(posix.basename(each)))
        .filter((each) => !inside(each).some((path) => isCodeFile(path) && !GENERATED_CODE.test(path))),
      ...parentsOf(paths.filter((path) => SERVER_MARKER.test(posix.basename(path)))),
      ...parentsOf(databases).filter(
        (each) => !SCHEMA_DIRECTORY.test(posix.basename(each)) && hasOnlyDatabases(each),
      ),
    ]),
  ].filter((path) => !isTaken(path));
  return [...directories, ...databases.filter((path) => !isTaken(path))].filter(
    (path) => !ancestorsOf(path).some((each) => directories.includes(each)),
  );
}

const isDatabase = ({ path, format }: SourceFile): boolean =>
  (format !== undefined || isDatabaseName(posix.basename(path))) && !COPY_OF_FILE.test(posix.basename(path));

/** Returns the directories that contain a relative path, the outermost first. */
function ancestorsOf(path: string): string[] {
  const names = path.split('/');
  return names.slice(1).map((_, index) => names.slice(0, index + 1).join('/'));
}

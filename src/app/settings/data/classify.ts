import { posix } from 'node:path';
import type { MountFacts } from '../context.ts';

/** A path that services mount, with everything that indicates what it contains. */
export interface MountedContent extends MountFacts {
  /** The paths in the containers. */
  targets: readonly string[];
  /** `is`: it is or contains a build context. `inside`: it is a subdirectory of one. */
  build: 'is' | 'inside' | undefined;
}

const anyOf = (names: string) => `(${names.trim().split(/\s+/).join('|')})`;

const SOURCE_EXTENSIONS = anyOf(`
  js mjs cjs jsx ts tsx vue svelte py rb php go rs java kt cs c cpp ex exs lua pl sh html htm css scss`);
const CONFIG_EXTENSIONS = anyOf(`
  conf config cnf cfg ini toml ya?ml json xml properties env hcl vcl template tmpl tpl rules sql
  pem crt key pub cer`);
const CONFIG_NAMES = anyOf('Caddyfile Corefile Dockerfile [.]?htpasswd [.]htaccess localtime timezone');

const SOURCE_FILE = new RegExp(`[.]${SOURCE_EXTENSIONS}$`, 'i');
const CONFIG_FILE = new RegExp(`[.]${CONFIG_EXTENSIONS}$|^${CONFIG_NAMES}$`, 'i');
const DATA_FILE = /.[.](sqlite3?|db|rdb|aof|mdb|duckdb|kdbx)$|^acme[.]json$/i;
const DATABASE_FILE = /.[.](db3|s3db|sl3|bolt|nedb)$|(^|[._-])db[.]json$/i;
const SQLITE_FILE = /.[.](sqlite3?|db3?|s3db|sl3)$/i;
const DOCUMENT_FILE = /.[.](pdf|docx?|xlsx?|pptx?|od[tsp]|rtf|txt|md|csv|epub|zip|jpe?g|png|mp[34])$/i;
const OTHER_FILE = /.[.](txt|md|log|csv|lock|jar|png|jpe?g|svg|ico|sock|socket|pid)$/i;

/** Files that only keep an empty directory in git, or that a file manager leaves behind. */
export const isPlaceholderFile = (name: string): boolean =>
  ['.gitkeep', '.keep', '.gitignore', '.empty', '.DS_Store'].includes(name);

/** Whether a path of the source is known to be missing, or to have no files but placeholders. */
export const hasNoFiles = ({ kind, entries, isUnlisted }: MountFacts): boolean =>
  kind === 'missing' || (kind === 'directory' && !isUnlisted && entries.every(isPlaceholderFile));

const PROJECT_MANIFEST = new RegExp(
  `^${anyOf(`
    package[.]json composer[.]json go[.]mod Cargo[.]toml pyproject[.]toml requirements[.]txt Pipfile Gemfile
    pom[.]xml build[.]gradle([.]kts)? mix[.]exs deno[.]json manage[.]py Dockerfile .+[.]csproj`)}$`,
);

/** Entries that only a running program creates. */
const DATA_MARKER = new RegExp(
  `^${anyOf(`
    PG_VERSION pgdata ibdata1 aria_log_control WiredTiger appendonlydir [.]minio[.]sys [.]storage
    wp-includes occ flows[.]json`)}$`,
);

const DATABASE_TARGET = new RegExp(
  `^/(var/lib/${anyOf(`
    postgresql mysql mariadb mongodb redis clickhouse influxdb2? rabbitmq cassandra`)}(/(?!user_scripts)|$)|${anyOf(`
    data/db data/configdb bitnami/[^/]+ var/opt/mssql usr/share/(elastic|open)search/data`)}/?$)`,
);

/** Whether a path in a container is where a database server keeps its files. */
export const isDatabaseServerTarget = (target: string): boolean => DATABASE_TARGET.test(target);

/** Directories that programs only read. They belong to the release even while they are empty. */
const READ_ONLY_TARGET = /^\/docker-entrypoint[^/]*(\/|$)|^\/etc\/(.*\/)?(conf(ig)?\.d|provisioning)(\/|$)/;

export const isOnlyRead = (target: string): boolean => READ_ONLY_TARGET.test(target);

const CONFIG_TARGET = /^\/(usr\/local\/)?etc\/|^\/usr\/share\/nginx\/html$/;

/** Programs that store their state where others have only configuration. */
const STATEFUL_CONFIG_TARGET = /^\/config$|^\/etc\/(letsencrypt|pihole|gitlab|wireguard|openvpn)(\/|$)/;

const DATA_NAME =
  /(^|[-_.])(data|db|database|uploads?|storage|media|logs?|backups?|downloads|state)$|^pgdata$/i;
const SOURCE_NAME = /^(src|app|lib|pages|components|templates|views|static|scripts|tests?)$/;

const namesOf = ({ path, targets }: Pick<MountedContent, 'path' | 'targets'>) =>
  [path, ...targets].map((each) => posix.basename(each));

/** Whether the path is a single file. If it does not exist or is not inspected, its name decides. */
export function isSingleFile(content: Pick<MountedContent, 'path' | 'kind' | 'targets'>): boolean {
  if (content.kind === 'file' || content.kind === 'directory') return content.kind === 'file';
  // A hidden directory such as `.config` has no extension.
  const names = namesOf(content).filter((name) => name !== '.config');
  return names.some((name) =>
    [SOURCE_FILE, CONFIG_FILE, DATA_FILE, OTHER_FILE].some((kind) => kind.test(name)),
  );
}

/** Whether a single file is one that its program changes, such as an SQLite database. */
export const isDataFile = (content: Pick<MountedContent, 'path' | 'targets'>): boolean =>
  namesOf(content).some((name) => DATA_FILE.test(name));

/** Whether a file's name is that of a database, even if the file is still empty. */
export const isDatabaseName = (name: string): boolean => DATA_FILE.test(name) || DATABASE_FILE.test(name);

/** Whether a mounted path is a database, by its content or by one of its names. */
export const isDatabaseFile = (content: MountedContent): boolean =>
  content.kind !== 'directory' && (content.format !== undefined || namesOf(content).some(isDatabaseName));

export const isSqliteName = (name: string): boolean => SQLITE_FILE.test(name);

export const isCodeFile = (path: string): boolean =>
  SOURCE_FILE.test(path) || PROJECT_MANIFEST.test(posix.basename(path));

/** Whether a file's name leaves open that it is a database, so that its content has to be read. */
export const mayBeDatabase = (path: string): boolean =>
  ![SOURCE_FILE, DOCUMENT_FILE, OTHER_FILE].some((kind) => kind.test(path));

/** Whether a path that does not exist is named like a file that an app writes. */
export const isNamedLikeFile = (name: string): boolean =>
  isDatabaseName(name) || /.[.](json|ya?ml|toml|xml|ini|txt|csv)$/i.test(name);

/** Configuration that its program rewrites whenever a user changes a setting. */
const REWRITTEN_CONFIG = /^AdGuardHome[.]ya?ml$/;

/** Whether a directory that looks like code or configuration at first sight has data. */
export function isDataDespiteItsFiles({ path, entries, targets, build }: MountedContent): boolean {
  if (build === 'is' || SOURCE_NAME.test(posix.basename(path))) return false;
  if (entries.some((name) => REWRITTEN_CONFIG.test(name))) return true;
  if (targets.some((target) => READ_ONLY_TARGET.test(target) || CONFIG_TARGET.test(target))) return false;
  // Users' documents may include a saved page. A site has an index, styles or scripts.
  const code = entries.filter(isCodeFile);
  const documents = entries.filter((name) => DOCUMENT_FILE.test(name));
  const isOnlyPages = code.every((name) => /[.]html?$/i.test(name) && !/^index[.]/i.test(name));
  return isOnlyPages && documents.length >= Math.max(1, code.length);
}

/** Unlike `data` or `media`, these names are rarely code at the top of a project. */
const RUNTIME_DIRECTORY = /^(uploads|storage|wp-content|pgdata|pb_data)$/;

/** Returns the entries of a directory with code that its program evidently writes to. */
export function runtimeDataEntries({ path, entries }: MountFacts): string[] {
  // `src/storage` is a module.
  const hasModules = SOURCE_NAME.test(posix.basename(path));
  return entries.filter((name) => DATA_FILE.test(name) || (!hasModules && RUNTIME_DIRECTORY.test(name)));
}

/** Whether a directory evidently has data, whatever else it contains. */
export function hasEvidentData({ entries, targets }: MountedContent): boolean {
  return (
    entries.some((name) => DATA_MARKER.test(name) || DATA_FILE.test(name)) ||
    targets.some((target) => DATABASE_TARGET.test(target) || DATA_NAME.test(posix.basename(target)))
  );
}

/**
 * Whether a writable directory of the source is data, as opposed to code or configuration. In doubt
 * it is data, because lost writes are worse than an outdated file.
 */
export function isDataDirectory(content: MountedContent): boolean {
  const { path, targets, build } = content;
  const entries = content.entries.filter((name) => !isPlaceholderFile(name));
  const hasEntry = (pattern: RegExp) => entries.some((name) => pattern.test(name));
  const hasTarget = (pattern: RegExp) => targets.some((target) => pattern.test(target));
  if (build === 'is') return false;
  if (hasTarget(DATABASE_TARGET) || hasEntry(DATA_MARKER)) return true;
  if (targets.every((target) => READ_ONLY_TARGET.test(target))) return false;
  if (entries.length === 0 || hasTarget(STATEFUL_CONFIG_TARGET)) return true;
  if (namesOf(content).some((name) => DATA_NAME.test(name))) return true;
  if (hasEntry(PROJECT_MANIFEST)) return false;
  if (build === 'inside' && SOURCE_NAME.test(posix.basename(path))) return false;
  if (hasEntry(SOURCE_FILE)) return false;
  if (hasEntry(DATA_FILE)) return true;
  return !hasTarget(CONFIG_TARGET) && !entries.every((name) => CONFIG_FILE.test(name));
}

const SYSTEM_PATH = new RegExp(
  `^/${anyOf(`
    dev proc sys run var/run tmp boot lib/modules usr/lib/modules usr/src usr/bin usr/share/zoneinfo
    var/lib/docker var/lib/containerd var/log/journal etc/ssl/certs etc/machine-id etc/hosts
    etc/passwd etc/group etc/os-release`)}(/|$)|^/(etc|var/log|usr|lib)?$|[.]sock(et)?$`,
);

/** Whether a host path is part of the node's operating system, and so has no data of the app. */
export const isSystemPath = (path: string): boolean => SYSTEM_PATH.test(path);

/** Whether a host path only provides the node's time zone. */
export const isTimeZoneFile = (path: string): boolean => /^\/etc\/(localtime|timezone)$/.test(path);

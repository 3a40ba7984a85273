// The variables that the usual database images apply only while they create their data.
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { ProjectModel, ProjectService } from '../compose/model.ts';
import { CLASSIC_DIRECTORY, POSTGRES_HOME } from '../databases/locations.ts';
import type { AppSummary } from '../settings/summary.ts';

export const INITIAL_DATABASE_VARIABLE =
  /^(?:POSTGRES_(?:DB|USER|PASSWORD)|(?:MYSQL|MARIADB)_(?:DATABASE|USER|PASSWORD|ROOT_PASSWORD)|MONGO_INITDB_ROOT_(?:USERNAME|PASSWORD))$/;

const SERVER_IMAGE = /postgres|postgis|pgvector|timescale|mysql|mariadb|percona|mongo/;
const SERVER_DIRECTORY = /^\/(var\/lib\/(postgresql|mysql)|data\/db)(\/|$)/;

const looksLikeServer = ({ image, volumes }: ProjectService): boolean =>
  SERVER_IMAGE.test(image?.replace(/:[^/]*$/, '') ?? '') ||
  (volumes ?? []).some(({ target }) => SERVER_DIRECTORY.test(target ?? ''));

/**
 * Warns about each database with data that gets another name, user, password or data directory than in
 * the running release. The database keeps the earlier ones, so its clients could no longer use it.
 * @param running.before the model of the running release, or undefined if it is unknown
 */
export function changedDatabaseWarnings(
  { services }: ProjectModel,
  { databaseVariables }: AppSummary,
  running: { before?: ProjectModel | undefined; redactBefore?: ((text: string) => string) | undefined },
): Problem[] {
  const earlierServices = running.before?.services ?? {};
  const servers = Object.values(services).filter(looksLikeServer);
  return Object.entries(services).flatMap(([service, next]) => {
    const earlier = earlierServices[service];
    if (!earlier?.volumes?.some(({ type }) => type === 'volume')) return [];
    // A client often has the server's variables, and its earlier values may never have been in use.
    const isClient = (name: string) =>
      !servers.includes(next) && servers.some(({ environment }) => environment?.[name]);
    const changed = Object.entries(earlier.environment ?? {}).filter(([name, value]) => {
      const nextValue = next.environment?.[name];
      return INITIAL_DATABASE_VARIABLE.test(name) && nextValue && nextValue !== value && !isClient(name);
    });
    const flags = changed.flatMap(([name, value]) => {
      const source = databaseVariables.find((each) => each.service === service && each.name === name);
      if (!source || !value) return [];
      const isPublic = !name.endsWith('PASSWORD') && running.redactBefore?.(value) === value;
      return `--env ${shellQuote(`${source.variable}=${isPublic ? value : 'EARLIER_VALUE'}`)}`;
    });
    const names = changed.map(([name]) => name);
    return [
      ...(names.length > 0 ? [changedValuesWarning(service, names, flags)] : []),
      ...(leavesVersionedDirectory(earlier, next) ? [changedDirectoryWarning(service)] : []),
    ];
  });
}

/** @param flags those that restore an earlier value. A value that no variable sets has none. */
function changedValuesWarning(service: string, names: readonly string[], flags: readonly string[]): Problem {
  const keep =
    flags.length === names.length
      ? `To keep the earlier values, add \`${[...new Set(flags)].join(' ')}\` to \`covey up\`.`
      : 'Deploy the earlier values again.';
  return createWarning('variables-differ', {
    subject: service,
    message: `This release changes ${names.join(', ')} of service ${service}. An existing database ignores that and keeps its name, users and passwords, so clients with the new values cannot use it.`,
    fix: `${keep} Or make the same change in the database, for example with \`covey exec APP ${service} -- sh\` and \`ALTER USER\` or \`ALTER DATABASE\`.`,
  });
}

/** Whether `PGDATA` moves away from the data of a conversion. See `linkedLocationOf`. */
const leavesVersionedDirectory = ({ environment, volumes }: ProjectService, next: ProjectService): boolean =>
  !environment?.PGDATA &&
  next.environment?.PGDATA === CLASSIC_DIRECTORY &&
  [CLASSIC_DIRECTORY, POSTGRES_HOME].every((path) => volumes?.some(({ target }) => target === path));

const changedDirectoryWarning = (service: string): Problem =>
  createWarning('variables-differ', {
    subject: `${service}:PGDATA`,
    message: `This release sets PGDATA of service ${service} to ${CLASSIC_DIRECTORY}. If the service runs PostgreSQL 18 or later, its data is in a subdirectory, and it will not start.`,
    fix: `Add \`--env ${service}:PGDATA=${CLASSIC_DIRECTORY}/MAJOR/docker\` to \`covey up\`. \`covey exec APP ${service} -- printenv PG_MAJOR\` prints MAJOR.`,
  });

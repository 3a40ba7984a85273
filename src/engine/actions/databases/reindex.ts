import { z } from 'zod';
import { findSuperusers, type PostgresTools, queryJson, withServer } from './postgres-server.ts';

/**
 * Rebuilds the indexes whose order can depend on the system's libraries. The collation with the OID 100
 * is the database's default, and 950 and 951 are C and POSIX. An expression can compare text too.
 */
const REINDEX_SCRIPT = `
SELECT format('REINDEX INDEX %s', indexrelid::regclass)
FROM pg_index JOIN pg_class c ON c.oid = indexrelid, pg_database d
WHERE d.datname = current_database() AND relkind = 'i' AND relpersistence <> 't' AND indisvalid
  AND (indexprs IS NOT NULL OR indpred IS NOT NULL OR EXISTS (
    SELECT FROM unnest(indcollation::oid[]) id WHERE id NOT IN (0, 950, 951) AND (id <> 100
      OR datcollate NOT IN ('C', 'POSIX') OR to_jsonb(d) ->> 'datlocprovider' = 'i')))
\\gexec`;

/**
 * Records the libraries' versions, or the server would warn at each connection. The commands for this
 * fail if only one of the libraries has a version, as between glibc and musl.
 */
const RECORD_VERSIONS_SCRIPT = `
SELECT 'UPDATE pg_database SET datcollversion = pg_database_collation_actual_version(oid)
  WHERE datname = current_database()' WHERE current_setting('server_version_num')::int >= 150000
\\gexec
SELECT 'UPDATE pg_collation c SET collversion = pg_collation_actual_version(oid) WHERE oid IN (
  SELECT refobjid FROM pg_depend WHERE refclassid = ''pg_collation''::regclass) AND collprovider <> ''d'''
  WHERE current_setting('server_version_num')::int >= 100000
\\gexec`;

const DATABASES_QUERY =
  'SELECT to_jsonb(datname) FROM pg_database WHERE datallowconn AND datconnlimit <> -2;';

/** Rebuilds the text indexes of all databases with the new image. Errors: `failed`, such as for duplicates. */
export async function rebuildTextIndexes(
  tools: PostgresTools,
  directory: string,
  onPhase: (phase: 'indexes', detail: string) => Promise<void>,
): Promise<void> {
  const server = { directory, settings: { max_worker_processes: '0' } };
  const { login: user } = await findSuperusers(tools, server);
  await withServer(tools, server, async () => {
    const connection = { port: tools.port, user, database: 'template1' };
    for (const database of z.array(z.string()).parse(await queryJson(tools, connection, DATABASES_QUERY))) {
      await onPhase('indexes', `rebuilding the text indexes of database ${database}`);
      await queryJson(tools, { ...connection, database }, REINDEX_SCRIPT + RECORD_VERSIONS_SCRIPT);
    }
  });
}

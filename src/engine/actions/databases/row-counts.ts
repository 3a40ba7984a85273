import { randomBytes } from 'node:crypto';
import { z } from 'zod';
import { CoveyError, ignoreCode } from '../../../lib/errors.ts';
import { type Connection, type PostgresTools, queryJson, sqlText } from './postgres-server.ts';

const tableSchema = z.object({
  /** The name with its schema, quoted for SQL. */
  table: z.string(),
  relname: z.string(),
  rows: z.number(),
  /** The extension to which the table belongs, and its version. */
  extension: z.string().nullable(),
  version: z.string().nullable(),
});
type CountedTable = z.output<typeof tableSchema>;

/** Counts the large objects, and the rows of each table that `initdb` has not created. */
const COUNT_QUERY = `SELECT format('SELECT %L::jsonb || jsonb_build_object(''rows'', count(*)) FROM ONLY %s',
  jsonb_build_object('table', c.oid::regclass::text, 'relname', relname, 'extension', extname, 'version', extversion),
  c.oid::regclass)
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
  LEFT JOIN pg_depend ON classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e'
  LEFT JOIN pg_extension e ON e.oid = refobjid
WHERE c.oid = 'pg_largeobject_metadata'::regclass
  OR relkind = 'r' AND relpersistence <> 't' AND c.oid >= 16384 AND nspname <> 'information_schema'
\\gexec
`;

export const countRows = async (tools: PostgresTools, connection: Connection): Promise<CountedTable[]> =>
  z.array(tableSchema).parse(await queryJson(tools, connection, COUNT_QUERY));

/** A database on one of the two servers. */
interface CountedDatabase {
  connection: Connection;
  tables: readonly CountedTable[];
}

/**
 * Compares each table with its copy, and returns the number of rows in the tables that match exactly.
 * Errors: `refused` if the dump has omitted data of an extension, `failed` for any other difference.
 */
export async function compareRowCounts(
  tools: PostgresTools,
  original: CountedDatabase,
  copy: CountedDatabase,
): Promise<number> {
  const copied = new Map(copy.tables.map(({ table, rows }) => [table, rows]));
  const changed = original.tables.filter(({ table, rows }) => copied.get(table) !== rows);
  const describe = ({ table, rows }: CountedTable) =>
    `Table ${table} of database ${original.connection.database} has ${rows} rows, but ${
      copied.has(table) ? `its copy has ${copied.get(table)}` : 'was not copied'
    }.`;
  const plain = changed.find(({ extension }) => extension === null);
  if (plain) throw new CoveyError('failed', describe(plain));

  for (const [extension, tables] of Map.groupBy(changed, (each) => each.extension ?? '')) {
    const before = await countBuiltInRows(tools, original.connection, extension, tables[0]?.version ?? '');
    const after = before && (await countBuiltInRows(tools, copy.connection, extension, ''));
    // Each version of an extension has its own tables and rows, so only those that were added must arrive.
    const incomplete = tables.find(({ table, relname, rows }) => {
      const builtIn = after && before?.get(relname);
      if (!copied.has(table)) return builtIn === undefined || rows > builtIn;
      return (copied.get(table) ?? 0) - (after?.get(relname) ?? 0) < rows - (builtIn ?? 0);
    });
    if (incomplete)
      throw new CoveyError(
        'refused',
        `${describe(incomplete)} It belongs to the extension ${extension}, which leaves this data out of dumps.`,
        {
          hint: `Update the extension in the old version with \`ALTER EXTENSION ${extension} UPDATE\`. If the extension has created the table for your data, detach it with \`ALTER EXTENSION ${extension} DROP TABLE ${incomplete.table}\`. Otherwise, save and delete the added rows. Then deploy again.`,
        },
      );
  }
  const sum = (tables: readonly CountedTable[]) => tables.reduce((total, { rows }) => total + rows, 0);
  return sum(original.tables) - sum(changed);
}

/**
 * Installs an extension in an empty database, and returns the rows of its tables, by `relname`. It installs
 * the default version if the image does not have `version`. Returns undefined if the extension does not allow
 * that, as pg_cron does not. All of its rows are then treated as the user's.
 */
async function countBuiltInRows(
  tools: PostgresTools,
  connection: Connection,
  extension: string,
  version: string,
): Promise<Map<string, number> | undefined> {
  const database = `covey_${randomBytes(8).toString('hex')}`;
  // The rollback undoes changes outside of the database, such as new roles.
  const script = `BEGIN; SET search_path = public;
SELECT format('CREATE EXTENSION %I %s CASCADE', ${sqlText(extension)}, (SELECT format('VERSION %L', version)
  FROM pg_available_extension_versions WHERE name = ${sqlText(extension)} AND version = ${sqlText(version)}))
\\gexec
${COUNT_QUERY}ROLLBACK;`;
  await queryJson(tools, connection, `CREATE DATABASE ${database} TEMPLATE template0;`);
  const found = await queryJson(tools, { ...connection, database }, script).catch(ignoreCode('failed'));
  await queryJson(tools, connection, `DROP DATABASE ${database};`);
  if (found === undefined) return undefined;
  const tables = z.array(tableSchema).parse(found);
  return new Map(tables.flatMap((each) => (each.extension === extension ? [[each.relname, each.rows]] : [])));
}

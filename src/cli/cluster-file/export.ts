import { rename, rm, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { dump } from 'js-yaml';
import { HIDDEN } from '../../app/description/row.ts';
import type { UploadOrigin } from '../../app/settings/upload-origin.ts';
import type { AppDescription__Output as AppDescription } from '../../generated/covey/v1/AppDescription.ts';
import { asCoveyError, CoveyError, ignoreCode } from '../../lib/errors.ts';
import { isDirectory } from '../../lib/files.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { printAdvice, printJson, printVerbatim, sanitizeLine } from '../output.ts';
import type { CliSession } from '../session.ts';
import { readLocalOrigin } from '../up/origin/local-origin.ts';
import { loadAccounts, loadBackupStore, loadSettings, withoutEmpty } from './current.ts';
import { escapeReferences, formatEnvLine, referenceNameOf } from './references.ts';
import { BACKUP_STORE_DEFAULTS, mapScalars, type ValuePath } from './schema.ts';

/** `covey cluster export`. With `envFile`, it also writes the secret values. */
export async function exportCluster(session: CliSession, envFile: string | undefined): Promise<void> {
  const { connection, signal } = session;
  const { apps: all, unreadable } = await connection.call(clusterMethods.Describe, {}, { signal });
  const apps = all.filter(({ isPreview }) => !isPreview);
  const here = await readLocalOrigin(process.cwd(), signal);
  const sources = await Promise.all(apps.map((app) => findDirectory(app, here)));
  const concealed = await loadDocument(session, apps, sources, false);
  const revealed = envFile === undefined ? undefined : await loadDocument(session, apps, sources, true);

  const values = new Map<string, Buffer>();
  const document = mapScalars(concealed, (scalar, path) => {
    if (typeof scalar !== 'string') return scalar;
    if (!scalar.includes(HIDDEN)) return escapeReferences(scalar);
    const name = referenceNameOf(path, values);
    if (revealed) values.set(name, secretAt(revealed, path, scalar));
    else values.set(name, Buffer.alloc(0));
    return escapeReferences(scalar).replace(HIDDEN, () => `\${${name}}`);
  }) as Record<string, unknown>;
  if (envFile !== undefined) await writeEnvFile(envFile, values);
  if (session.json) printJson(document);
  else printVerbatim(formatDocument(document));

  for (const [at, { app, settings, upload }] of apps.entries()) {
    if (sources[at] || JSON.parse(settings).source) continue;
    const [origin] = upload?.origins ?? [];
    const place = origin?.directory ? ` It was uploaded from ${origin.directory} on ${origin.host}.` : '';
    printAdvice(sanitizeLine(`${app} has no \`source\`, because its files are not on this machine.${place}`));
  }
  for (const app of unreadable)
    printAdvice(sanitizeLine(`${app} is missing, because its record cannot be read.`));
  if (unreadable.length > 0) process.exitCode = EXIT_PROBLEMS;
}

/** Returns the file's content, without the sections that the caller may not read. */
async function loadDocument(
  session: CliSession,
  apps: readonly AppDescription[],
  sources: readonly (string | undefined)[],
  reveal: boolean,
): Promise<object> {
  const ifAllowed = <T>(section: string, loading: Promise<T>) =>
    loading.catch((thrown) => {
      if (reveal || asCoveyError(thrown).code !== 'denied') return ignoreCode('denied')(thrown);
      printAdvice(`The file omits ${section}, which your role may not read.`);
      return undefined;
    });
  const [config, accounts, store, entries] = await Promise.all([
    ifAllowed('the settings', loadSettings(session, reveal)),
    ifAllowed('the users', loadAccounts(session)),
    ifAllowed('the backup store', loadBackupStore(session, reveal)),
    Promise.all(apps.map(async (app, at) => [app.app, await loadApp(session, app, sources[at], reveal)])),
  ]);
  const isChosen = ([key, value]: [string, unknown]) => Object(BACKUP_STORE_DEFAULTS)[key] !== value;
  return {
    ...config,
    ...(accounts && { users: accounts.users, tenants: accounts.tenants }),
    ...(store && { 'backup-store': Object.fromEntries(Object.entries(store).filter(isChosen)) }),
    apps: Object.fromEntries(entries),
  };
}

async function loadApp(
  { connection, signal }: CliSession,
  { app, owner, hasSettings, settings, secrets: names }: AppDescription,
  source: string | undefined,
  reveal: boolean,
): Promise<object> {
  const hasSecrets = names.length > 0 || settings.includes(HIDDEN);
  const revealed =
    reveal && hasSecrets ? await connection.call(clusterMethods.Reveal, { app }, { signal }) : undefined;
  const secrets = revealed?.secrets ?? Object.fromEntries(names.map((name) => [name, HIDDEN]));
  return {
    ...withoutEmpty({ source, owner, plain: !hasSettings }),
    ...JSON.parse(`${revealed?.settings ?? settings}`),
    ...withoutEmpty({ secrets }),
  };
}

/** Returns the part of a value that `HIDDEN` stands for in `shown`. */
function secretAt(revealed: object, path: ValuePath, shown: string): Buffer {
  const value: unknown = path.reduce((parent, key) => Object(parent)[key], revealed);
  if (Buffer.isBuffer(value)) return value;
  if (typeof value !== 'string')
    throw new CoveyError('denied', `Cannot read the secret ${path.join('.')}.`, {
      hint: "Only an admin can export the secrets of the cluster's settings and backup store.",
    });
  const [before = '', after = ''] = shown.split(HIDDEN);
  return Buffer.from(value.slice(before.length, value.length - after.length));
}

/** Returns the directory of an upload, relative to the current one, if it is on this machine. */
async function findDirectory({ upload }: AppDescription, here: UploadOrigin): Promise<string | undefined> {
  for (const origin of upload?.template ? [] : (upload?.origins ?? [])) {
    const isSameRepository = here.first !== '' && origin.first === here.first;
    const isSameMachine =
      origin.machine === here.machine && origin.host === here.host && origin.directory !== '';
    if (!isSameRepository && !isSameMachine) continue;
    const path = isSameRepository
      ? relative(join('/', here.prefix), join('/', origin.prefix))
      : relative(process.cwd(), origin.directory);
    if (await isDirectory(path || '.')) return /^\.\.(\/|$)/.test(path) ? path : `./${path}`;
  }
  return undefined;
}

/** Blank lines separate the sections and the apps, and short lists stay on one line. */
function formatDocument(document: Record<string, unknown>): string {
  const text = dump(document, { lineWidth: -1, noRefs: true, quoteStyle: 'double' });
  const appsAt = text.search(/^apps:/m);
  const apps = text.slice(appsAt).replace(/(?<!^apps:)\n(?= {2}\S)/gm, '\n\n');
  return `${text.slice(0, appsAt)}${apps}`.replace(/\n(?=\S)/g, '\n\n').trimEnd();
}

async function writeEnvFile(file: string, values: ReadonlyMap<string, Buffer>): Promise<void> {
  const lines = [...values].map(([name, value]) => `${formatEnvLine(name, value)}\n`);
  // An existing file may be readable by others.
  const temporary = `${file}.${process.pid}.tmp`;
  try {
    await writeFile(temporary, lines.join(''), { mode: 0o600, flag: 'wx' });
    await rename(temporary, file);
  } catch (cause) {
    await rm(temporary, { force: true });
    throw new CoveyError('failed', `Cannot write the env file: ${asCoveyError(cause).message}`, { cause });
  }
}

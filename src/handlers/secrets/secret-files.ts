import { randomUUID } from 'node:crypto';
import { chmod, chown, mkdir, readdir, rename, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { balancedServicesOn } from '../../app/definition/balanced.ts';
import { projectOf } from '../../app/identity.ts';
import { type ClusterView, recordOf } from '../../cluster/view.ts';
import { CLUSTER_CREDENTIALS_DIR } from '../../config/live-settings.ts';
import type { SecretFile, SecretFiles } from '../../docker/compose/secret-files.ts';
import { formatEnvFileLine } from '../../docker/compose/secret-variables.ts';
import type { ValueFile, VariableHolder, VariableStore } from '../../docker/compose/settings/value-files.ts';
import type { HostProbe } from '../../engine/actions/host-ready.ts';
import { type Check, type Finding, okFinding, warningFinding } from '../../lib/check.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { ifExists, writeIfChanged } from '../../lib/files.ts';
import { incrementalFlatMap } from '../../lib/incremental.ts';
import { SECRET_NAME } from '../../lib/input-rules.ts';
import type { Logger } from '../../lib/logger.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { loadState, logStateLoss } from '../../lib/state-file.ts';
import { createKeyedLock } from '../../volumes/keyed-lock.ts';
import {
  isVariableVersion,
  missingVersionError,
  parseVariableSet,
  secretNameOfVersion,
} from './variable-versions.ts';
import type { SecretHolder } from './vault/cipher.ts';
import type { StoredSecret } from './vault/stored-secret.ts';
import type { Vault } from './vault/vault.ts';

/** The kernel's magic numbers of `tmpfs` and `ramfs`. */
export const MEMORY_FILESYSTEM_TYPES = [0x01021994, 0x858458f6];

/** How long to wait for Consul before falling back to the cached secrets. */
const CONSUL_TIMEOUT_MS = 5_000;

/** The cache of an app that was started here: its secrets by name, encrypted as in Consul. */
const cacheSchema = z.record(
  z.string(),
  z.object({
    key: z.string(),
    iv: z.string(),
    tag: z.string(),
    data: z.string(),
    changed: z.number(),
    by: z.string(),
  }),
);

/** An undo may return to the previous variables without a start, so several versions are cached. */
const CACHED_VERSIONS = 3;

/** The value files of earlier starts that stay, because their containers may still restart. */
const RETAINED_VALUE_FILES = 64;

export type WriteSecret = (file: Omit<SecretFile, 'optional'>, value: Buffer) => Promise<void>;

export interface NodeSecretFiles extends SecretFiles {
  variables: VariableStore;
  /**
   * Returns the names of the secrets that are not set. Throws if the others could not be provided
   * on this node.
   */
  missing: HostProbe['missingSecrets'];
  /**
   * Runs `work` with a temporary in-memory directory for the secrets of an app's copy, named after
   * the copy's project. `put` writes a file there in the form that the app would receive.
   */
  withTempDirectory<T>(
    project: string,
    work: (directory: string, put: WriteSecret) => Promise<T>,
  ): Promise<T>;
  /** Removes the secrets of the apps that are no longer on this node. */
  sweep(): Promise<void>;
  /** The doctor check of whether this node could start an app with secrets. */
  check: Check;
}

export function createSecretFiles(deps: {
  node: string;
  /**
   * The run directory. The decrypted files are in a sibling directory, because the proxies can read
   * everything inside this one.
   */
  run: string;
  /**
   * The state directory. It contains the encrypted cache, so that an app can start after a boot
   * without Consul.
   */
  state: string;
  vault: Pick<Vault, 'find' | 'open' | 'list' | 'holders'>;
  view: () => ClusterView | undefined;
  /** Queries Docker for whether a project has containers on this node, running or not. */
  hasContainers: (project: string) => Promise<boolean>;
  logger: Pick<Logger, 'warn' | 'error' | 'info'>;
}): NodeSecretFiles {
  const { node, vault, view, hasContainers, logger } = deps;
  const directory = `${deps.run}-secrets`;
  const cacheDir = join(deps.state, 'secrets');
  const cacheFileOf = (project: string) => join(cacheDir, `${project}.json`);
  /** The number of concurrent starts of each project. */
  const starting = new Map<string, number>();
  const cacheLock = createKeyedLock();
  let sweeping: Promise<void> = Promise.resolve();

  async function ensureDirectory(): Promise<void> {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await assertInMemory(directory);
  }

  async function assertInMemory(path: string): Promise<void> {
    if (MEMORY_FILESYSTEM_TYPES.includes((await statfs(path)).type)) return;
    throw new CoveyError(
      'refused',
      `${directory} is on a disk, but decrypted secrets may only be stored in memory.`,
      {
        hint:
          `On ${node}, run \`docker compose up -d\` with the docker-compose.yml of this version. ` +
          `If that does not help, mount a tmpfs at ${directory} first.`,
      },
    );
  }

  async function checkDirectory(): Promise<Finding> {
    const exists = (await readdir(dirname(directory))).includes(basename(directory));
    try {
      await assertInMemory(exists ? directory : dirname(directory));
      return okFinding('decrypted secrets are stored in memory');
    } catch (thrown) {
      const { message, hint = '' } = asCoveyError(thrown);
      return warningFinding(`apps with secrets cannot start on this node: ${message}`, hint);
    }
  }

  async function readCache(project: string): Promise<z.output<typeof cacheSchema>> {
    const loss = logStateLoss(logger, 'the app cannot start until Consul responds');
    return (await loadState(cacheFileOf(project), { schema: cacheSchema, loss })) ?? {};
  }

  /** Replaces the cached secrets, or adds a version of the variables, and retains the other part. */
  function updateCache(
    project: string,
    change: { secrets?: ReadonlyMap<string, StoredSecret>; version?: readonly [string, StoredSecret] },
  ): Promise<unknown> {
    return cacheLock(project, async () => {
      const cached = Object.entries(await readCache(project));
      const secrets = change.secrets ?? cached.filter(([name]) => !isVariableVersion(name));
      const others = cached.filter(([name]) => isVariableVersion(name) && name !== change.version?.[0]);
      const versions = [...others, ...(change.version ? [change.version] : [])].slice(-CACHED_VERSIONS);
      const text = `${JSON.stringify(Object.fromEntries([...secrets, ...versions]), null, 2)}\n`;
      return writeIfChanged(cacheFileOf(project), text);
    });
  }

  /** Reads the encrypted secrets from Consul, or from the cache if Consul does not respond. */
  async function find(
    holder: SecretHolder,
    files: readonly Pick<SecretFile, 'name' | 'optional'>[],
    signal: AbortSignal,
  ): Promise<Map<string, StoredSecret>> {
    const { app } = holder;
    const project = projectOf(app);
    const timeout = AbortSignal.any([signal, AbortSignal.timeout(CONSUL_TIMEOUT_MS)]);
    const found = new Map<string, StoredSecret>();
    try {
      for (const name of new Set(files.map((file) => file.name))) {
        const stored = await vault.find({ ...holder, name }, timeout);
        if (stored) found.set(name, stored);
      }
      return found;
    } catch (thrown) {
      signal.throwIfAborted();
      const { code, message } = asCoveyError(thrown);
      // Without a leader, Consul blocks the request for longer than the timeout.
      if (!timeout.aborted && code !== 'unavailable' && code !== 'timeout') throw thrown;
      const cached = await readCache(project);
      if (!files.every(({ name, optional }) => optional || name in cached)) throw thrown;
      logger.warn(
        { app },
        `Starting the app with its cached secrets because Consul is unreachable: ${message}`,
      );
      return new Map(Object.entries(cached).filter(([name]) => files.some((file) => file.name === name)));
    }
  }

  async function writeSecrets(
    holder: SecretHolder,
    files: readonly SecretFile[],
    signal: AbortSignal,
  ): Promise<void> {
    await ensureDirectory();
    const { app } = holder;
    const found = await find(holder, files, signal);
    const missing = files.find(({ name, optional }) => !optional && !found.has(name));
    if (missing) throw missingSecretError(app, missing.name);
    // Delete the files of optional secrets that have been removed.
    for (const { name, path } of files) if (!found.has(name)) await rm(path, { force: true });
    for (const [name, stored] of found) {
      const value = await vault.open({ ...holder, name }, stored, signal);
      for (const file of files) if (file.name === name) await put(file, value);
    }
    await updateCache(projectOf(app), { secrets: found });
  }

  /** Versions never change, so the cache is also valid if Consul has lost one. */
  async function readVersion({ app, owner, version }: VariableHolder, signal: AbortSignal) {
    if (version === undefined) return undefined;
    const name = secretNameOfVersion(version);
    const found = await find({ app, owner }, [{ name, optional: false }], signal);
    const stored = found.get(name) ?? (await readCache(projectOf(app)))[name];
    if (stored === undefined) throw missingVersionError(app);
    const set = parseVariableSet(app, await vault.open({ app, owner, name }, stored, signal));
    return { set, entry: [name, stored] as const };
  }

  async function writeValueFiles(files: readonly ValueFile[]): Promise<void> {
    await ensureDirectory();
    for (const file of files) await writeSecretFile(file, Buffer.from(file.content));
    for (const parent of new Set(files.map(({ path }) => dirname(path)))) {
      const paths = (await readdir(parent)).map((name) => join(parent, name));
      const earlier = paths.filter((path) => !files.some((file) => file.path === path));
      const dated = earlier.map(async (path) => ({ path, at: (await ifExists(stat(path)))?.mtimeMs ?? 0 }));
      const newestFirst = (await Promise.all(dated)).sort((one, other) => other.at - one.at);
      for (const { path } of newestFirst.slice(RETAINED_VALUE_FILES)) await rm(path, { force: true });
    }
  }

  const variables: VariableStore = {
    read: async (holder, signal = new AbortController().signal) => (await readVersion(holder, signal))?.set,
    readSecret: async ({ app, owner }, name, signal = new AbortController().signal) => {
      const stored = SECRET_NAME.test(name) ? await vault.find({ app, owner, name }, signal) : undefined;
      if (stored === undefined) throw missingSecretError(app, name);
      return vault.open({ app, owner, name }, stored, signal);
    },
    whileStarting: (holder, work, signal = new AbortController().signal) =>
      whileStarting(projectOf(holder.app), async () => {
        const found = await readVersion(holder, signal);
        if (found) await updateCache(projectOf(holder.app), { version: found.entry });
        return work(found?.set, writeValueFiles);
      }),
  };

  const localProjectsOf = incrementalFlatMap((app: ClusterView['apps'][number]) => {
    const isLocal =
      !('record' in app) || app.record.master === node || balancedServicesOn(node, app.record).length > 0;
    return isLocal ? [projectOf(app.name)] : [];
  });

  async function sweep(): Promise<void> {
    const current = view();
    if (current === undefined) return;
    const localProjects = localProjectsOf(current.apps);
    const cacheFiles = (await ifExists(readdir(cacheDir))) ?? [];
    const decryptedProjects = (await ifExists(readdir(directory))) ?? [];
    const cachedProjects = cacheFiles.map((name) => basename(name, '.json'));
    for (const project of new Set([...decryptedProjects, ...cachedProjects])) {
      if (project === CLUSTER_CREDENTIALS_DIR) continue;
      if (localProjects.includes(project) || starting.has(project) || (await hasContainers(project)))
        continue;
      await rm(join(directory, project), { recursive: true, force: true });
      await rm(cacheFileOf(project), { force: true });
      logger.info({ project }, 'Removed the secrets of an app that has left this node');
    }
  }

  /** Runs `work` while the project's files are protected from `sweep`. */
  async function whileStarting<T>(project: string, work: () => Promise<T>): Promise<T> {
    starting.set(project, (starting.get(project) ?? 0) + 1);
    try {
      // Wait for a running sweep, so that it does not delete the new files.
      await sweeping.catch(() => undefined); // The caller of `sweep` receives the error.
      return await work();
    } finally {
      const remaining = (starting.get(project) ?? 1) - 1;
      if (remaining > 0) starting.set(project, remaining);
      else starting.delete(project);
    }
  }

  return {
    directory,
    variables,
    check: {
      name: 'secrets',
      hint: `Run \`ls -ld ${shellQuote(directory)}\` to check the directory.`,
      run: checkDirectory,
    },
    withFiles: ({ dir, project, owner, files }, work, signal = new AbortController().signal) =>
      whileStarting(project, async () => {
        await writeSecrets({ app: appOfReleaseDir(dir, project), owner }, files, signal);
        return work();
      }),
    withTempDirectory: (project, work) =>
      whileStarting(project, async () => {
        await ensureDirectory();
        const projectDir = join(directory, project);
        await rm(projectDir, { recursive: true, force: true });
        await mkdir(projectDir, { mode: 0o700 });
        try {
          return await work(projectDir, put);
        } finally {
          await rm(projectDir, { recursive: true, force: true });
        }
      }),
    findStored: async ({ dir, project, owner }, names, signal = new AbortController().signal) => {
      const holder = { app: appOfReleaseDir(dir, project), owner };
      const existing = await vault.list(holder, signal);
      const storedNames = names.filter((name) => existing.has(name));
      if (storedNames.length > 0) await ensureDirectory();
      for (const name of storedNames) {
        const id = { ...holder, name };
        const stored = await vault.find(id, signal);
        if (stored) envFileLineOf(name, await vault.open(id, stored, signal));
      }
      return storedNames;
    },
    missing: async (app, names, signal, newApp) => {
      await ensureDirectory();
      const ownership = newApp ?? recordOf(view(), app);
      // If the owner is unknown, accept the secrets of any owner. The first start determines the
      // owner and uses only that owner's secrets.
      const holders = ownership ? [{ app, owner: ownership.owner }] : await vault.holders(app, signal);
      const existing = new Set<string>();
      for (const id of holders.flatMap((holder) => names.map((name) => ({ ...holder, name })))) {
        const stored = await vault.find(id, signal);
        if (stored === undefined) continue;
        await vault.open(id, stored, signal);
        existing.add(id.name);
      }
      return names.filter((name) => !existing.has(name));
    },
    sweep: () => {
      // The caller of the previous sweep has received its error.
      sweeping = sweeping.catch(() => undefined).then(sweep);
      return sweeping;
    },
  };
}

const missingSecretError = (app: string, name: string): CoveyError =>
  new CoveyError('not-found', `${app} needs the secret ${name}, which is not set.`, {
    hint: `Run \`covey secret set ${app} ${name}\`.`,
    reason: 'missing-secret',
  });

/**
 * Formats a secret as a line of an env file.
 * @throws CoveyError `invalid` if the value is not valid UTF-8 or contains a NUL byte
 */
function envFileLineOf(name: string, value: Buffer): Buffer {
  const text = value.toString();
  if (Buffer.from(text).equals(value) && !text.includes('\0'))
    return Buffer.from(formatEnvFileLine(name, text));
  throw new CoveyError(
    'invalid',
    `The secret ${name} cannot be used as an environment variable because its value is not text.`,
    {
      hint: 'Use a file instead. See docs/guides/secrets.md.',
    },
  );
}

const put: WriteSecret = (file, value) =>
  writeSecretFile(file, file.isVariable ? envFileLineOf(file.name, value) : value);

/** Replaces the file atomically. Running containers keep the old content until they restart. */
async function writeSecretFile(
  { path, uid, gid, mode }: Omit<ValueFile, 'content'>,
  value: Buffer,
): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const temporary = join(dirname(path), `.${randomUUID()}`);
  try {
    await writeFile(temporary, value, { flag: 'wx', mode: 0o600 });
    await chown(temporary, uid, gid);
    await chmod(temporary, mode);
    await rename(temporary, path);
  } catch (cause) {
    await rm(temporary, { force: true }).catch(() => undefined); // The write error is more informative.
    throw new CoveyError('failed', `Cannot write ${path}: ${String(cause)}`, { cause });
  }
}

/**
 * Returns the app of a release directory, whose name is the app's name, then "-" or "@", then an
 * identifier of the release.
 */
function appOfReleaseDir(dir: string, project: string): string {
  const name = basename(dir);
  const prefixes = [...name.matchAll(/[-@]/g)].map(({ index }) => name.slice(0, index));
  const app = prefixes.find((each) => projectOf(each) === project);
  if (app !== undefined) return app;
  throw new CoveyError('internal', `${dir} is not a release of the project ${project}.`);
}

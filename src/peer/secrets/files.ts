import { randomUUID } from 'node:crypto';
import { chmod, chown, mkdir, readdir, rename, rm, statfs, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { servicesOn } from '../../app/definition/balanced.ts';
import { projectOf } from '../../app/identity.ts';
import { recordOf, type View } from '../../cluster/view.ts';
import type { SecretFile, SecretFiles } from '../../docker/compose/secret-files.ts';
import { variableLine } from '../../docker/compose/secret-variables.ts';
import { type Check, type Finding, ok, warning } from '../../doctor/check.ts';
import type { Host } from '../../engine/actions/host-ready.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { hasCode, writeIfChanged } from '../../lib/files.ts';
import type { Logger } from '../../lib/logger.ts';
import { loadState, mayBeLost } from '../../lib/state-file.ts';
import type { Holder } from '../../secrets/cipher.ts';
import type { Kept } from '../../secrets/kept.ts';
import type { Vault } from '../../secrets/vault.ts';

/** The filesystems `tmpfs` and `ramfs`, by the kernel's numbers. */
const IN_MEMORY = [0x01021994, 0x858458f6];

/** So long Consul is waited for before what this node has counts, in milliseconds. */
const WITHOUT_CONSUL = 5_000;

/** The secrets of an app that was started here, encrypted as in Consul: secret -> what is kept. */
const copySchema = z.record(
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

interface FilesDeps {
  node: string;
  /** Beside it: the files, in memory. The proxies see all that is in it. */
  run: string;
  /** Below it: encrypted copies, so that an app comes up after a boot without Consul. */
  state: string;
  vault: Pick<Vault, 'find' | 'open' | 'list' | 'holders'>;
  view: () => View | undefined;
  /** Whether a project has containers here, running or not, as Docker says now. */
  hasContainers: (project: string) => Promise<boolean>;
  logger: Pick<Logger, 'warn' | 'error' | 'info'>;
}

type Put = (file: SecretFile, value: Buffer) => Promise<void>;

export interface NodeSecretFiles extends SecretFiles {
  /** Those that are not kept. Errors: where those that are could not be put in place here. */
  missing: Host['missingSecrets'];
  /**
   * A folder in memory for the secrets of an app's copy, by the project of that, until the end of
   * `work`. `put` makes files there as an app would have them.
   */
  lend<T>(project: string, work: (folder: string, put: Put) => Promise<T>): Promise<T>;
  /** Removes those of apps that this node has no more. */
  sweep(): Promise<void>;
  /** Whether this node could start an app that has some, for the doctor. */
  check: Check;
}

export function createSecretFiles(deps: FilesDeps): NodeSecretFiles {
  const { node, vault, view, hasContainers, logger } = deps;
  const folder = `${deps.run}-secrets`;
  const copies = join(deps.state, 'secrets');
  const copyOf = (project: string) => join(copies, `${project}.json`);
  /** Projects whose containers are being started, and how often at once. */
  const starting = new Map<string, number>();
  let sweeping: Promise<void> = Promise.resolve();

  async function ensureFolder(): Promise<void> {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await assertInMemory(folder);
  }

  async function assertInMemory(place: string): Promise<void> {
    if (IN_MEMORY.includes((await statfs(place)).type)) return;
    throw new CoveyError(
      'refused',
      `${folder} is on a disk, but decrypted secrets may only be stored in memory.`,
      {
        hint:
          `On ${node}, run \`docker compose up -d\` with the docker-compose.yml of this version. ` +
          `If that does not help, mount a tmpfs at ${folder} first.`,
      },
    );
  }

  async function look(): Promise<Finding> {
    const isThere = (await readdir(dirname(folder))).includes(basename(folder));
    try {
      await assertInMemory(isThere ? folder : dirname(folder));
      return ok('decrypted secrets are stored in memory');
    } catch (thrown) {
      const { message, hint = '' } = asCoveyError(thrown);
      return warning(`apps with secrets cannot start on this node: ${message}`, hint);
    }
  }

  /** What Consul has of them; if it does not answer, what this node had of them last. */
  async function find(
    holder: Holder,
    files: readonly SecretFile[],
    signal: AbortSignal,
  ): Promise<Map<string, Kept>> {
    const { app } = holder;
    const project = projectOf(app);
    const soon = AbortSignal.any([signal, AbortSignal.timeout(WITHOUT_CONSUL)]);
    const found = new Map<string, Kept>();
    try {
      for (const name of new Set(files.map((file) => file.name))) {
        const kept = await vault.find({ ...holder, name }, soon);
        if (kept) found.set(name, kept);
      }
      return found;
    } catch (thrown) {
      signal.throwIfAborted();
      const { code, message } = asCoveyError(thrown);
      // Without a leader Consul lets the call wait for longer than that.
      if (!soon.aborted && code !== 'unavailable' && code !== 'timeout') throw thrown;
      const loss = mayBeLost(logger, 'the app cannot start until Consul responds');
      const copy = (await loadState(copyOf(project), { schema: copySchema, loss })) ?? {};
      if (!files.every(({ name, optional }) => optional || name in copy)) throw thrown;
      logger.warn(
        { app },
        `Starting the app with its cached secrets because Consul is unreachable: ${message}`,
      );
      return new Map(Object.entries(copy));
    }
  }

  async function place(holder: Holder, files: readonly SecretFile[], signal: AbortSignal): Promise<void> {
    await ensureFolder();
    const { app } = holder;
    const found = await find(holder, files, signal);
    const needed = files.find(({ name, optional }) => !optional && !found.has(name));
    if (needed)
      throw new CoveyError('not-found', `${app} needs the secret ${needed.name}, which is not set.`, {
        hint: `Run \`covey secret set ${app} ${needed.name}\`.`,
        reason: 'missing-secret',
      });
    // One that was removed, and that the app can do without.
    for (const { name, path } of files) if (!found.has(name)) await rm(path, { force: true });
    for (const [name, kept] of found) {
      const value = await vault.open({ ...holder, name }, kept, signal);
      for (const file of files) if (file.name === name) await put(file, value);
    }
    const text = `${JSON.stringify(Object.fromEntries(found), null, 2)}\n`;
    await writeIfChanged(copyOf(projectOf(app)), text);
  }

  async function sweep(): Promise<void> {
    const now = view();
    if (now === undefined) return;
    const own = now.apps.flatMap((app) => {
      const isHere =
        !('record' in app) || app.record.master === node || servicesOn(node, app.record).length > 0;
      return isHere ? [projectOf(app.name)] : [];
    });
    const kept = (await readdir(copies).catch(isNone)).map((name) => basename(name, '.json'));
    for (const project of new Set([...(await readdir(folder).catch(isNone)), ...kept])) {
      if (own.includes(project) || starting.has(project) || (await hasContainers(project))) continue;
      await rm(join(folder, project), { recursive: true, force: true });
      await rm(copyOf(project), { force: true });
      logger.info({ project }, 'Removed the secrets of an app that has left this node');
    }
  }

  /** Nothing of the project is swept while `work` goes on. */
  async function whileStarting<T>(project: string, work: () => Promise<T>): Promise<T> {
    starting.set(project, (starting.get(project) ?? 0) + 1);
    try {
      // What that is about to remove is gone before the new files come.
      await sweeping.catch(() => undefined); // whoever sweeps hears of it
      return await work();
    } finally {
      const left = (starting.get(project) ?? 1) - 1;
      if (left > 0) starting.set(project, left);
      else starting.delete(project);
    }
  }

  return {
    folder,
    check: { name: 'secrets', hint: `Run \`ls -ld ${folder}\` to check the directory.`, look },
    during: ({ dir, project, owner, files }, work, signal = new AbortController().signal) =>
      whileStarting(project, async () => {
        await place({ app: appIn(dir, project), owner }, files, signal);
        return work();
      }),
    lend: (project, work) =>
      whileStarting(project, async () => {
        await ensureFolder();
        const own = join(folder, project);
        await rm(own, { recursive: true, force: true });
        await mkdir(own, { mode: 0o700 });
        try {
          return await work(own, put);
        } finally {
          await rm(own, { recursive: true, force: true });
        }
      }),
    kept: async ({ dir, project, owner }, names, signal = new AbortController().signal) => {
      const holder = { app: appIn(dir, project), owner };
      const there = await vault.list(holder, signal);
      const own = names.filter((name) => there.has(name));
      if (own.length > 0) await ensureFolder();
      for (const name of own) {
        const place = { ...holder, name };
        const kept = await vault.find(place, signal);
        if (kept) lineOf(name, await vault.open(place, kept, signal));
      }
      return own;
    },
    missing: async (app, names, signal, first) => {
      await ensureFolder();
      const whose = first ?? recordOf(view(), app);
      // Else the first start says whose it is, and has no other's secrets.
      const holders = whose ? [{ app, owner: whose.owner }] : await vault.holders(app, signal);
      const there = new Set<string>();
      for (const place of holders.flatMap((holder) => names.map((name) => ({ ...holder, name })))) {
        const kept = await vault.find(place, signal);
        if (kept === undefined) continue;
        await vault.open(place, kept, signal);
        there.add(place.name);
      }
      return names.filter((name) => !there.has(name));
    },
    sweep: () => {
      sweeping = sweeping.catch(() => undefined).then(sweep); // whoever asked for that one heard of it
      return sweeping;
    },
  };
}

/** @throws CoveyError `invalid` for bytes that no variable can have */
function lineOf(name: string, value: Buffer): Buffer {
  const text = value.toString();
  if (Buffer.from(text).equals(value) && !text.includes('\0')) return Buffer.from(variableLine(name, text));
  throw new CoveyError(
    'invalid',
    `The secret ${name} cannot be used as an environment variable because its value is not text.`,
    {
      hint: 'Use a file instead. See docs/guides/secrets.md, "Mount a secret as a file".',
    },
  );
}

const put: Put = (file, value) => write(file, file.isVariable ? lineOf(file.name, value) : value);

/** Replaces the file: containers that run keep what they have until they are started again. */
async function write({ path, uid, gid, mode }: SecretFile, value: Buffer): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const temporary = join(dirname(path), `.${randomUUID()}`);
  try {
    await writeFile(temporary, value, { flag: 'wx', mode: 0o600 });
    await chown(temporary, uid, gid);
    await chmod(temporary, mode);
    await rename(temporary, path);
  } catch (cause) {
    await rm(temporary, { force: true }).catch(() => undefined); // that it could not be written tells more
    throw new CoveyError('failed', `Cannot write ${path}: ${String(cause)}`, { cause });
  }
}

/** The app of a release's folder: its name, then "-" or "@" and what tells releases apart. */
function appIn(dir: string, project: string): string {
  const name = basename(dir);
  const ends = [...name.matchAll(/[-@]/g)].map(({ index }) => name.slice(0, index));
  const app = ends.find((each) => projectOf(each) === project);
  if (app !== undefined) return app;
  throw new CoveyError('internal', `${dir} is not a release of the project ${project}.`);
}

function isNone(thrown: unknown): string[] {
  if (hasCode(thrown, 'ENOENT')) return [];
  throw thrown;
}

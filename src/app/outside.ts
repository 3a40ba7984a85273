import { relative } from 'node:path';
import { z } from 'zod';
import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';
import { type ComposeConfig, composeSchema, replicas } from './definition/compose.ts';

const names = z.array(z.string()).default([]);

/** What an app has outside of its compose project, by names that another app could give too. */
export const outsideSchema = z.looseObject({
  /** Full names of its own volumes that are not replicated. */
  volumes: names,
  /** External volumes by full name: the app writes there alone, with others, or only reads. */
  external: z
    .array(z.looseObject({ name: z.string(), use: z.enum(['alone', 'shared', 'read']) }))
    .default([]),
  /** Names of the networks that compose makes for it. */
  networks: names,
  /** Folders of the machine that it writes to. */
  folders: names,
});

export type Outside = z.output<typeof outsideSchema>;

/** Volumes and folders in which the app keeps data that stays on this node. */
export function stayingPlaces({ volumes, external, folders }: Outside): string[] {
  return [...volumes, ...external.filter(({ use }) => use !== 'read').map(({ name }) => name), ...folders];
}

/** Returns a warning for each of those. `driver` is the driver of replicated volumes. */
export function stayingWarnings(outside: Outside, driver: string): Problem[] {
  return stayingPlaces(outside).map((place) =>
    outside.folders.includes(place)
      ? notReplicated(`Directory ${place}`, { subject: place }, driver)
      : notReplicated(`Volume ${place}`, { volume: place }, driver),
  );
}

/** The same for anonymous volumes, each given as `service:/path`. */
export function unnamedWarnings(places: readonly string[], driver = 'anybox/buttervolume:latest'): Problem[] {
  return places.map((subject) => notReplicated(`The anonymous volume at ${subject}`, { subject }, driver));
}

function notReplicated(what: string, object: Pick<Problem, 'volume' | 'subject'>, driver: string): Problem {
  return createWarning('data-not-replicated', {
    ...object,
    message: `${what} is not replicated: its data stays behind when the app moves.`,
    fix: `If the data matters, mount a new volume with \`driver: ${driver}\` there, and copy the data into it.`,
  });
}

/** What no app keeps data in. */
const SYSTEM = /^\/(dev|proc|sys|run|var\/run|tmp)(\/|$)/;

/**
 * What a release has outside of its project, and what is wrong with its `shared`.
 * @param about `shared`: short names of volumes that others may write to; `folder`: the release's;
 * `files`: mounted plain files; `common`: the network of all apps
 */
export function outsideOf(
  config: ComposeConfig,
  about: {
    volumes: readonly { full: string; replicated: boolean }[];
    shared: readonly string[];
    folder: string | undefined;
    files: ReadonlySet<string>;
    common: string;
  },
): { outside: Outside; problems: string[] } {
  const { volumes, shared, folder, files, common } = about;
  const external = Object.entries(config.volumes ?? {}).filter(([, volume]) => volume?.external);
  const mounts = Object.values(config.services).flatMap((service) => service.volumes ?? []);
  const written = mounts.filter(({ read_only: readOnly }) => !readOnly);
  const isWritten = (short: string) =>
    written.some(({ type, source }) => type === 'volume' && source === short);
  const useOf = (short: string) => (shared.includes(short) ? 'shared' : isWritten(short) ? 'alone' : 'read');
  const isOwn = (path: string) => folder !== undefined && (path === folder || path.startsWith(`${folder}/`));
  const folders = written.flatMap(({ type, source }) =>
    type === 'bind' && source && !isOwn(source) && !SYSTEM.test(source) && !files.has(source) ? [source] : [],
  );
  const networks = Object.values(config.networks ?? {}).flatMap((network) =>
    network?.name && !network.external && network.name !== common ? [network.name] : [],
  );
  const strange = shared.filter((short) => !external.some(([key]) => key === short));
  return {
    outside: {
      volumes: volumes.filter(({ replicated }) => !replicated).map(({ full }) => full),
      external: external.map(([short, volume]) => ({ name: volume?.name ?? short, use: useOf(short) })),
      networks,
      folders: [...new Set(folders)],
    },
    problems: strange.map(
      (short) =>
        `x-covey: shared: ${short} must be a volume with \`external: true\` that a service uses, because an app cannot share its own volumes`,
    ),
  };
}

/**
 * Warns of folders of the release that services write to: the next release has a new folder.
 * @param files the mounted paths that are plain files, such as settings, hardly ever written
 */
export function ownFolderWarnings(
  { services }: ComposeConfig,
  { folder, files }: { folder: string | undefined; files: ReadonlySet<string> },
): Problem[] {
  if (folder === undefined) return [];
  return Object.entries(services).flatMap(([name, service]) =>
    replicas(service) === 0
      ? []
      : (service.volumes ?? []).flatMap(({ type, source, target, read_only: readOnly }) => {
          const isOwn = type === 'bind' && source && (source === folder || source.startsWith(`${folder}/`));
          if (!isOwn || readOnly || files.has(source)) return [];
          const isAll = source === folder;
          const place = isAll ? 'the whole repository' : `./${relative(folder, source)} of the repository`;
          // A volume in the place of the repository would hide its files.
          const at = isAll ? 'at the subdirectory that the service writes to' : 'at that path instead';
          return createWarning('release-directory-writable', {
            subject: `${name}:${target}`,
            message: `Service ${name} can write to ${place}, mounted at ${target}. The next release starts without those changes.`,
            fix: `To keep the data, mount a volume ${at}. If the service only reads the files, add \`:ro\`.`,
          });
        }),
  );
}

/** The host's paths that services mount; none where the configuration is not understood. */
export function mountedPaths(config: unknown): string[] {
  const { data } = composeSchema.safeParse(config);
  const mounts = Object.values(data?.services ?? {}).flatMap(({ volumes }) => volumes ?? []);
  return mounts.flatMap(({ type, source }) => (type === 'bind' && source ? [source] : []));
}

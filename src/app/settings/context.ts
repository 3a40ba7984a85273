import type { DataFileFormat, ReleaseSettings } from './settings.ts';

/** A regular file, relative to a mounted directory. `format` is set if its content is a database. */
export interface SourceFile {
  path: string;
  format?: DataFileFormat;
}

/** The content of the source at a path that a service mounts. */
export interface MountFacts {
  /**
   * The path relative to the project's directory (`./data`, `../files`), or as the compose file
   * spells it if it is absolute or starts with `~`. It is the same on every machine.
   */
  path: string;
  /** `unknown` for a path outside the source, which a node never inspects. */
  kind: 'file' | 'directory' | 'missing' | 'unknown';
  /** The names in a directory, sorted, and at most 200 of them. */
  entries: readonly string[];
  /** True for a directory whose entries are unknown, for example because it is not readable. */
  isUnlisted?: boolean;
  /** Set for a file whose content is a database. */
  format?: DataFileFormat;
  /** The files in a directory and its subdirectories. A large directory is listed in part. */
  files?: readonly SourceFile[];
}

/** The input of `applySettings`, besides the model. It is the same for the CLI and for a node. */
export interface SettingsContext extends ReleaseSettings {
  project: string;
  /** The absolute path of the root of the source. */
  root: string;
  /** The name of covey's volume driver. */
  driver: string;
  /** By the absolute path that the model has for the mount. */
  mounts: ReadonlyMap<string, MountFacts>;
}

import type { ProjectModel } from '../../app/compose/model.ts';
import type { CommandOptions, CommandResult } from '../../lib/command.ts';
import type { LoadOptions } from './load-model.ts';
import type { OpenedProject } from './settings/load.ts';

export interface ComposeRunOptions
  extends Pick<CommandOptions, 'signal' | 'onLine' | 'env' | 'input' | 'timeoutMs' | 'redact'>,
    Pick<LoadOptions, 'profiles'> {
  /** Uses the names of Compose v1: `shop_web_1` and `shop_web`, not `shop-web-1`. */
  underscores?: boolean | undefined;
}

/** Runs a `docker compose` command for a release's project. */
export type RunCompose = (args: string[], options: ComposeRunOptions) => Promise<CommandResult>;

export type Redact = (text: string) => string;

export interface RunnableModel {
  load(): Promise<ProjectModel>;
  /** Runs compose with this model unless `input` has another, and redacts the output. */
  run: RunCompose;
}

/** `run` does not redact the output, and needs the model as its `input`. */
export type BuildableModel = { model: ProjectModel; redact: Redact; run: RunCompose };

/** In the model, `$` is not escaped. */
export type ReleaseSource = Pick<OpenedProject, 'scan' | 'envFiles'> & { model: ProjectModel };

/**
 * A release directory, opened for one call of `Compose`. It hides whether the app has settings. In
 * all models except `config`, `$` is escaped.
 */
export interface OpenedRelease {
  /** Whether compose needs the complete model and the secret files to stop the containers too. */
  needsFilesToStop: boolean;
  /** Returns the model before pinning. `config` and the options are those of `Compose.config`. */
  declared(options?: {
    allProfiles?: boolean;
    fromSource?: boolean;
  }): Promise<RunnableModel & { config: ProjectModel }>;
  /** Returns the variables that fill `${…}`, without reading a compose file. */
  values(): Promise<ReadonlyMap<string, string>>;
  /** Reads the source with the settings applied. Absent without settings. */
  source?(): Promise<ReleaseSource>;
  /** Returns the services that run, as pinned if the release is. Their values may be concealed. */
  structure(): Promise<ProjectModel>;
  /**
   * Writes the pinned file. Fails if compose cannot load it, before the running release is stopped.
   * @param pinModel converts the model with all profiles, because a script may run any service
   */
  pin(pinModel: (model: ProjectModel) => Promise<ProjectModel>): Promise<void>;
  /** Returns the filter for the output of the release's containers and scripts. */
  redactor(): Promise<Redact>;
  /** Returns the result of `buildInputsOf`, without the services whose inputs are unknown. */
  buildInputs(): Promise<Map<string, unknown>>;
  /** Runs `work` with the model for builds, whose secrets are files. */
  whileBuilding<T>(work: (buildable: BuildableModel) => Promise<T>): Promise<T>;
  /** Runs `work` with the model that starts the containers, after writing its variables to memory. */
  whileStarting<T>(work: (runnable: RunnableModel) => Promise<T>): Promise<T>;
}

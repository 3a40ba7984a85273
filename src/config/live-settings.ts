import { createWatched, type Watched } from '../lib/watched.ts';
import type { Config } from './schema.ts';

export type LiveSettingGroup = 'acme' | 'edge' | 'login' | 'webhooks';

/**
 * The groups of settings that `covey cluster config` changes while the peer runs, with this node's overrides.
 * The same groups of `Config` contain only the node's own values.
 */
export type LiveSettings = { readonly [Group in LiveSettingGroup]: Watched<Config[Group]> } & {
  /** The networks of each `addresses.NAME`, by name. A node cannot override them. */
  readonly addressLists: Watched<ReadonlyMap<string, readonly string[]>>;
  /** The entries of the setting `block`. */
  readonly blocks: Watched<readonly string[]>;
};

export const createLiveSettings = (config: Pick<Config, LiveSettingGroup>): LiveSettings => ({
  acme: createWatched(config.acme),
  edge: createWatched(config.edge),
  login: createWatched(config.login),
  webhooks: createWatched(config.webhooks),
  addressLists: createWatched<ReadonlyMap<string, readonly string[]>>(new Map()),
  blocks: createWatched<readonly string[]>([]),
});

/** The directory next to those of the apps' secrets. No compose project can have this name. */
export const CLUSTER_CREDENTIALS_DIR = '.cluster';

/** Returns the in-memory directories with the cluster's SSH files and its registry logins. */
export const clusterCredentialDirs = ({ run }: Pick<Config, 'run'>): { ssh: string; docker: string } => ({
  ssh: `${run}-secrets/${CLUSTER_CREDENTIALS_DIR}/ssh`,
  docker: `${run}-secrets/${CLUSTER_CREDENTIALS_DIR}/docker`,
});

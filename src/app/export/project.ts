import type { Description } from '../description/table.ts';
import type { Entrance } from '../entrances/entrance.ts';
import type { AppSummary } from '../settings/summary.ts';

/** What the master reports about an app's release, so that a client can write it for plain Compose. */
export interface ExportedProject {
  app: string;
  /** A transfer fails if the app has another release by then. */
  deployId: string;
  /** The directory of `.env`. This and the following paths are relative to the root of the source. */
  path: string;
  /** The directory from which the paths in the compose files start. */
  directory: string;
  composeFiles: string[];
  profiles: string[];
  /** The complete text of each env file, with the values that covey stores. */
  envFiles: Record<string, string>;
  /** The variables that fill `${…}`. */
  values: Record<string, string>;
  services: Record<string, ExportedService>;
  /** The secrets that the cluster provides, by their key in the compose file, in base64. */
  secrets: Record<string, string>;
  /** The keys of the networks that Compose would expect to exist. */
  externalNetworks: string[];
  /** The replicated volumes, by their full names. */
  volumes: string[];
  summary: Pick<AppSummary, 'paths' | 'ports' | 'sites' | 'siteLabels'>;
  entrances: Entrance[];
  /** `isExclusive`: the target has no other client and no entrance of its own. */
  links: { target: string; service: string; host: string; isExclusive: boolean }[];
  /** The settings in effect, with the hashes of passwords and without variables. */
  settings: Description;
}

export interface ExportedService {
  /** Set if the image cannot be pulled. The Dockerfile rebuilds it from `rootfs.tar`. */
  image?: { id: string; dockerfile: string; isBuilt: boolean };
  /** Empty for a service with `network_mode`. */
  networks: string[];
  /** The variables that are set for only this service. */
  variables: Record<string, string>;
  /** Each mount as `TARGET`, or as `TARGET:ro`. */
  mounts: string[];
}

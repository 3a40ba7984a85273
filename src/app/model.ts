// The two kinds of apps. `covey up` creates an app with settings. An app without them comes from
// `covey app deploy` or from the Python handler, and keeps the behavior that its users rely on. This module
// names the differences, and other code asks for one of them. `Compose` applies the settings to the compose files.
import type { AppSettings } from './settings/settings.ts';

export interface AppModel {
  /** The volumes are snapshotted and replicated together, also after a stop. Otherwise, each is on its own. */
  usesSnapshotSets: boolean;
  /**
   * covey runs the health checks during a start. While requests are held, it closes idle connections,
   * and lets the app's services call the app's own sites.
   */
  managesTraffic: boolean;
  /** covey creates the app's networks, and a service keeps its address on them. */
  hasFixedAddresses: boolean;
  /** The undo of a deploy does not run the one-shot tasks of the previous release again. */
  skipsTasksInUndo: boolean;
  /** An undo restores a snapshot only if no service of the failed release can have confirmed a write. */
  keepsConfirmedWrites: boolean;
  /** covey looks for data that would be lost: replaced files, earlier snapshots and missing host paths. */
  inspectsData: boolean;
  /**
   * covey chooses the app's nodes. No other owner may use its hosts, no other app may use names under
   * its project, and status reports if it runs apart from apps that share its networks or volumes.
   */
  isPlacedByCovey: boolean;
  /**
   * covey adapts the compose files: it generates the routes, the container names and the volumes, and
   * provides the variables. Otherwise, CADDYFILE, HAPROXY and the volume driver are written by hand.
   */
  adaptsProject: boolean;
  /** The scheduled updates of the compose file are rehearsed, unless it specifies otherwise. */
  rehearsesUpdates: boolean;
}

export function appModelOf({ settings }: { readonly settings?: object | null | undefined }): AppModel {
  const isSet = Boolean(settings);
  return {
    usesSnapshotSets: isSet,
    managesTraffic: isSet,
    hasFixedAddresses: isSet,
    skipsTasksInUndo: isSet,
    keepsConfirmedWrites: isSet,
    inspectsData: isSet,
    isPlacedByCovey: isSet,
    adaptsProject: isSet,
    rehearsesUpdates: isSet,
  };
}

/**
 * Returns the settings that users can change. After a rollback of `covey app adopt` there are none,
 * because the remaining ones only locate the app's data.
 */
export const userSettingsOf = ({
  settings,
}: {
  readonly settings?: AppSettings | null | undefined;
}): AppSettings | undefined => (settings && !settings.data_only ? settings : undefined);

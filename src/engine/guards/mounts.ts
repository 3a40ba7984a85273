import type { ClusterView, RecordedApp } from '../../cluster/view.ts';

/**
 * Allows a replicated volume to be mounted only on the master in the last known record. A move
 * starts the app on its new master before the record changes, so a step can grant an exception,
 * which expires when the record changes.
 */
export interface MountGuard {
  /**
   * Returns the reason why the volume must not be mounted here, or undefined. A volume that is in
   * no record is new and being deployed, so it is allowed, unless the node has read no records yet.
   */
  refusal(volume: string): string | undefined;
  /** Returns whether a step has granted an exception for the volume that is still valid. */
  allows(volume: string): boolean;
  allow(volumes: readonly string[]): void;
  revoke(volumes: readonly string[]): void;
  /**
   * Returns the volume's app if this node is its master, or null if no records have been read yet.
   */
  ownerHere(volume: string): { name: string; volumes: readonly string[] } | undefined | null;
}

/**
 * @param forbids returns whether an app must not run here, because it may have failed over
 * @param mayHaveMovedTo returns the new master of an app's interrupted move. See `OutgoingMoves`.
 */
export function createMountGuard(
  node: string,
  view: () => ClusterView | undefined,
  forbids: (app: string) => boolean,
  mayHaveMovedTo: (app: RecordedApp) => string | undefined = () => undefined,
): MountGuard {
  /**
   * Volume -> the record's generation when the volume was allowed, or undefined if it had no
   * record.
   */
  const allowed = new Map<string, number | undefined>();
  /** In version 0.1.0, two apps can share a volume name. Prefer the app that may run here. */
  const ownerOf = (volume: string) => {
    const owners = (view()?.apps ?? []).flatMap((app) =>
      'record' in app && app.record.volumes.includes(volume) ? [app] : [],
    );
    const localOwners = owners.filter(({ record }) => record.master === node);
    return localOwners.find(({ name }) => !forbids(name)) ?? localOwners[0] ?? owners[0];
  };
  return {
    refusal: (volume) => {
      if (view() === undefined)
        return `Volume ${volume} may belong to another node: this node is still waiting for the app records from Consul.`;
      const app = ownerOf(volume);
      if (app && forbids(app.name))
        return `Volume ${volume} belongs to ${app.name}, which may have failed over to another node: this node does not hold its lease.`;
      if (app === undefined || allowed.get(volume) === app.index) return undefined;
      if (app.record.master !== node)
        return `Volume ${volume} belongs to ${app.name}, whose master is ${app.record.master}.`;
      const newMaster = mayHaveMovedTo(app);
      if (newMaster === undefined) return undefined;
      return `Volume ${volume} belongs to ${app.name}, which may have moved to ${newMaster}: this node restarted during the move.`;
    },
    allows: (volume) => allowed.has(volume) && allowed.get(volume) === ownerOf(volume)?.index,
    allow: (volumes) => {
      for (const volume of volumes) allowed.set(volume, ownerOf(volume)?.index);
    },
    revoke: (volumes) => {
      for (const volume of volumes) allowed.delete(volume);
    },
    ownerHere: (volume) => {
      if (view() === undefined) return null;
      const app = ownerOf(volume);
      return app?.record.master === node ? { name: app.name, volumes: app.record.volumes } : undefined;
    },
  };
}

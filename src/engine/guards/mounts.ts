import type { View } from '../../cluster/view.ts';

/**
 * Who may mount a replicated volume: the node that the last known record names master. A move
 * starts the app on its new master before that; what it allows is void once the record changes.
 */
export interface MountGuard {
  /**
   * Why it may not be mounted here, if so. What no record names is new, and is being deployed; but
   * a node that has read no records yet does not know what is new.
   */
  refusal(volume: string): string | undefined;
  /** Whether a step has let it be mounted, and that still counts. */
  allows(volume: string): boolean;
  allow(volumes: readonly string[]): void;
  revoke(volumes: readonly string[]): void;
  /** The app whose data it is here. Null: this node has read no records yet. */
  ownerHere(volume: string): { name: string; volumes: readonly string[] } | undefined | null;
}

/** @param forbids whether another node may have taken the app over, so that it must not run here */
export function createMountGuard(
  node: string,
  view: () => View | undefined,
  forbids: (app: string) => boolean,
): MountGuard {
  /** Volume -> generation of the record under which it was allowed; undefined: none known. */
  const allowed = new Map<string, number | undefined>();
  /** In version 0.1.0 two apps may have one volume: the one counts that may run here. */
  const owner = (volume: string) => {
    const owners = (view()?.apps ?? []).flatMap((app) =>
      'record' in app && app.record.volumes.includes(volume) ? [app] : [],
    );
    const here = owners.filter(({ record }) => record.master === node);
    return here.find(({ name }) => !forbids(name)) ?? here[0] ?? owners[0];
  };
  return {
    refusal: (volume) => {
      if (view() === undefined)
        return `Volume ${volume} may belong to another node: this node is still waiting for the app records from Consul.`;
      const app = owner(volume);
      if (app && forbids(app.name))
        return `Volume ${volume} belongs to ${app.name}, which may have failed over to another node: this node does not hold its lease.`;
      if (app === undefined || app.record.master === node || allowed.get(volume) === app.index)
        return undefined;
      return `Volume ${volume} belongs to ${app.name}, whose master is ${app.record.master}.`;
    },
    allows: (volume) => allowed.has(volume) && allowed.get(volume) === owner(volume)?.index,
    allow: (volumes) => {
      for (const volume of volumes) allowed.set(volume, owner(volume)?.index);
    },
    revoke: (volumes) => {
      for (const volume of volumes) allowed.delete(volume);
    },
    ownerHere: (volume) => {
      if (view() === undefined) return null;
      const app = owner(volume);
      return app?.record.master === node ? { name: app.name, volumes: app.record.volumes } : undefined;
    },
  };
}

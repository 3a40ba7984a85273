import { type RecordedApp, recordedIn, type View } from '../../cluster/view.ts';
import type { Config } from '../../config/schema.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Engine } from '../../docker/engine.ts';
import { createKeeper, type Keeper, openLeaseFile, type StartAgain } from '../../lease/keeper.ts';
import { createSigns, type Signs } from '../../lease/signs.ts';
import { stoppingBy } from '../../lease/stopping.ts';
import { bootId, type Clock, sinceBoot, whileAwake } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';

export interface NodeLease {
  keeper: Keeper;
  /** Observes the leases of the other nodes, using the clock `time`. */
  signs: Signs;
  time: Clock;
  /** Call once the records are available. `start` starts an app as after a boot. */
  follow(view: () => View | undefined, start: StartAgain): void;
  /** Call when the peer stops, before the connection to Consul is closed. */
  close(): Promise<void>;
}

/**
 * Starts the lease keeper immediately, because apps may have to stop even if Consul is unreachable.
 */
export async function startLease(deps: {
  config: Pick<Config, 'node' | 'state'>;
  kv: Kv;
  engine: Engine;
  logger: Logger;
}): Promise<NodeLease> {
  const { config, kv, engine, logger } = deps;
  const { node } = config;
  const keeper = createKeeper({
    node,
    kv,
    stop: stoppingBy(engine, logger),
    time: sinceBoot,
    logger,
    file: await openLeaseFile(config.state, logger),
    boot: await bootId(),
  });
  const running = keeper.run();
  return {
    keeper,
    signs: createSigns(whileAwake.now),
    time: whileAwake,
    follow: (view, start) => {
      let last: { view: View | undefined; own: string[] | undefined } = { view: undefined, own: undefined };
      // Cached by view, because the keeper calls this for each of possibly thousands of apps.
      const own = () => {
        const current = view();
        if (current !== last.view) last = { view: current, own: ownApps(node, current) };
        return last.own;
      };
      keeper.trackApps(own, start);
    },
    close: async () => {
      await keeper.close();
      await running;
    },
  };
}

/** Returns this master's apps that have automatic failover and a slave to fail over to. */
export function ownApps(node: string, view: View | undefined): string[] | undefined {
  const isCovered = ({ record: { master, slave, takeover } }: RecordedApp) =>
    master === node && slave !== null && takeover;
  return (
    view &&
    recordedIn(view)
      .filter(isCovered)
      .map(({ name }) => name)
  );
}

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
  /** What is seen of the others' leases, by the clock beside it. */
  signs: Signs;
  time: Clock;
  /** From now on the records are known. `start`: as at the boot. */
  follow(view: () => View | undefined, start: StartAgain): void;
  /** The peer stops. Before the connection to Consul ends. */
  close(): Promise<void>;
}

/** Begins at once: apps may have to stop in time, whether Consul answers or not. */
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
      // Asked again for each of thousands of apps.
      const own = () => {
        const now = view();
        if (now !== last.view) last = { view: now, own: ownApps(node, now) };
        return last.own;
      };
      keeper.follow(own, start);
    },
    close: async () => {
      await keeper.close();
      await running;
    },
  };
}

/** This node's apps that others may take over; without a slave nobody does. */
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

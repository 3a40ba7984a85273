import { arm } from '../../e2e/fault-injection.ts';
import { must } from '../../e2e/support.ts';
import { GATEWAY } from '../../real-apps/client.ts';
import type { Deployment } from '../../real-apps/deployment.ts';

interface TestedApp {
  deployment: Deployment;
  /** The service that the client talks to, and its image. The other service is `db`. */
  service: string;
  image: string;
}

export interface Placement {
  master: string;
  slave: string;
}

/** An operation that runs on each app while a condition lasts. */
export interface Activity {
  name: string;
  /** Throws if the operation fails. */
  run(app: TestedApp, placement: Placement): Promise<unknown>;
  /**
   * Runs before the operations, and returns a function that waits for the moment at which the
   * condition starts. By default, it starts together with the operations.
   */
  prepare?(placement: Placement): Promise<() => Promise<unknown>>;
  /** Returns the services that the operation itself starts, each once. */
  starts?(app: TestedApp): string[];
  /** Whether the operation holds requests during the condition, which adds to their wait. */
  holdsRequests?: boolean;
}

const BUILD_COMMAND = 'timeout 11 sha256sum /dev/zero';

/** Starts the condition when the first app's operation reaches a step of this kind on the master. */
const startAtStep =
  (kind: string) =>
  async ({ master }: Placement) => {
    const point = await arm(GATEWAY, `begin:${kind}@${master}`, 'wait');
    return async () => {
      await point.reached();
      await point.release();
    };
  };

export const IDLE: Activity = { name: 'while idle', run: async () => undefined };

export const BACKUP: Activity = {
  name: 'during a backup',
  run: ({ deployment }) => deployment.covey('backup', 'create', deployment.name),
  prepare: startAtStep('send'),
};

export const ACTIVITIES: Activity[] = [
  IDLE,
  {
    name: 'during a build',
    async run({ deployment, service, image }) {
      const Dockerfile = `FROM ${image}\nRUN ${BUILD_COMMAND}; echo ${Date.now()} > /tmp/build\n`;
      await deployment.laptop.write(deployment.name, { Dockerfile });
      await deployment.editService(service, { build: '.', image: `${deployment.name}-built` });
      await deployment.covey('up', '--yes', '--wait');
    },
    async prepare({ master }) {
      const isBuilding = 'until pgrep -fx "$1"; do sleep 0.2; done';
      return () => must(master, 'timeout', '60', 'sh', '-c', isBuilding, 'sh', BUILD_COMMAND);
    },
    starts: ({ service }) => [service],
  },
  {
    name: 'during a deploy',
    async run({ deployment, service }) {
      await deployment.editService(service, { environment: { RELEASE: `${Date.now()}` } });
      await deployment.covey('up', '--yes', '--wait');
    },
    prepare: startAtStep('stop'),
    starts: ({ service }) => [service],
    holdsRequests: true,
  },
  {
    name: 'during a move',
    run: ({ deployment }, { slave }) => deployment.covey('move', deployment.name, '--to', slave, '--wait'),
    prepare: startAtStep('stop'),
    starts: ({ service }) => [service, 'db'],
    holdsRequests: true,
  },
  BACKUP,
];

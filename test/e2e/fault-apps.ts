import { projectOf } from '../../src/app/identity.ts';
import type { Roles } from './placement.ts';
import { composeFile, deploy, destroy, dropSnapshots, must, type PublishedApp, publish } from './support.ts';
import { removeApp } from './up/laptop.ts';

/** An app of the fault matrix, which has just been deployed on node1 with the slave node2. */
export interface FaultApp {
  app: PublishedApp;
  host: string;
  /** The number of containers on its master. */
  containers: number;
  /** Returns the arguments of the command that moves the app from `old` to `next`. */
  move(roles: Roles): string[];
  remove(): Promise<void>;
}

/** Deploys an app with `covey app deploy`. It has one service, and each move runs its update.sh. */
export async function deployFaultApp(repo: string): Promise<FaultApp> {
  const host = `${repo}.lab`;
  const app = await publish(repo, { compose: composeFile(host), files: { 'update.sh': 'exit 0\n' } });
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2', '--wait');
  return {
    app,
    host,
    containers: 1,
    move: ({ next, old }) => [
      'app',
      'deploy',
      app.http,
      'master',
      '--master',
      next,
      '--replica',
      old,
      '--update',
    ],
    remove: async () => {
      await destroy(app.http);
      await dropSnapshots(app);
    },
  };
}

/** An ordinary project. Only `web` uses the variable ROUND, so a new value leaves `store` running. */
const WEB_AND_STORE = `services:
  web:
    build: .
    restart: unless-stopped
    environment: {STORE: "store:8000", ROUND: "\${ROUND:-0}"}
    depends_on: [store]
  store:
    build: .
    restart: unless-stopped
    volumes: ["data:/data"]
volumes:
  data:
`;

/**
 * Deploys an app with the defaults of `covey up`, which include automatic failover.
 * @param name only letters, so that it is also the name of the compose project
 */
export async function upFaultApp(name: string): Promise<FaultApp> {
  const host = `${name}.lab`;
  const published = await publish(name, { compose: WEB_AND_STORE });
  await removeApp(name);
  const settings = ['--name', name, '--branch', 'master', '--domain', `${host}=web:8000`];
  const placement = ['--master', 'node1', '--replica', 'node2'];
  await must('node3', 'covey', 'up', published.http, ...settings, ...placement, '--yes', '--wait');
  return {
    app: { ...published, name, project: projectOf(name) },
    host,
    containers: 2,
    // A long fault lets covey rebuild the replica on the third node, where a move would leave it.
    move: ({ next, old }) => ['move', name, '--to', next, '--replica', old, '--same-commit'],
    remove: () => removeApp(name),
  };
}

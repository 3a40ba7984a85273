import { mustExec } from '../../lab/containers.ts';
import * as lab from '../../lab/lab.ts';
import { images, names } from '../../lab/settings.ts';
import { type AppRecord, parseRecord } from '../../src/app/record.ts';
import type { Cleanup } from '../routes/cleanup.ts';

const APP = 'benchidle';
const DIRECTORY = `/root/${APP}`;

const COMPOSE = {
  services: {
    web: {
      image: images.caddy,
      entrypoint: ['caddy', 'respond', '--listen', ':8080', 'ok'],
      ports: ['8080:8080'],
      volumes: ['data:/data'],
    },
  },
  volumes: { data: {} },
};

/** Deploys a site with a volume and the defaults of `covey up`, and returns its record. */
export async function deployIdleApp(
  nodes: readonly string[],
  cleanup: Cleanup,
  signal: AbortSignal,
): Promise<AppRecord> {
  const machine = names.machine('node1');
  cleanup.add(() => mustExec(machine, ['rm', '-rf', DIRECTORY]));
  await mustExec(machine, ['mkdir', '-p', DIRECTORY]);
  await mustExec(machine, ['tee', `${DIRECTORY}/compose.yaml`], { input: JSON.stringify(COMPOSE) });
  cleanup.add(() => removeIdleApp(nodes));
  const up = ['covey', 'up', '--domain', `${APP}.lab`, '--yes'];
  await mustExec(machine, ['env', '--chdir', DIRECTORY, ...up], { signal });
  return parseRecord(APP, await mustExec(machine, ['consul', 'kv', 'get', `app/${APP}`]));
}

async function removeIdleApp(nodes: readonly string[]): Promise<void> {
  const { exitCode, stderr } = await lab.exec('node1', ['covey', 'app', 'destroy', APP, '--yes', '--wait']);
  if (exitCode !== 0 && !stderr.includes('There is no app'))
    throw new Error(`Cannot destroy ${APP}: ${stderr}`);
  const snapshots = ['find', '/var/lib/buttervolume/snapshots', '-maxdepth', '1', '-name', `${APP}_*`];
  for (const node of nodes)
    await mustExec(names.machine(node), [...snapshots, '-exec', 'btrfs', 'subvolume', 'delete', '{}', '+']);
}

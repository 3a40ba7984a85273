import { mustExec } from '../../lab/containers.ts';
import * as lab from '../../lab/lab.ts';
import { images, names } from '../../lab/settings.ts';
import { type AppRecord, parseRecord } from '../../src/app/record.ts';
import type { Cleanup } from '../routes/cleanup.ts';

export const IDLE_APP_BODY = 'ok';

const COMPOSE = {
  services: {
    web: {
      image: images.caddy,
      entrypoint: ['caddy', 'respond', '--listen', ':8080', IDLE_APP_BODY],
      expose: [8080],
      volumes: ['data:/data'],
    },
  },
  volumes: { data: {} },
};

/** Deploys a site with a volume and the defaults of `covey up`, and returns its record. */
export async function deployIdleApp(
  app: string,
  nodes: readonly string[],
  cleanup: Cleanup,
  signal: AbortSignal,
): Promise<AppRecord> {
  const [machine, directory] = [names.machine('node1'), `/root/${app}`];
  cleanup.add(() => mustExec(machine, ['rm', '-rf', directory]));
  await mustExec(machine, ['mkdir', '-p', directory]);
  await mustExec(machine, ['tee', `${directory}/compose.yaml`], { input: JSON.stringify(COMPOSE) });
  cleanup.add(() => removeIdleApp(app, nodes));
  const up = [
    'covey',
    'up',
    '--domain',
    `${app}.lab=web:8080`,
    '--master',
    'node1',
    '--replica',
    'node2',
    '--yes',
  ];
  await mustExec(machine, ['env', '--chdir', directory, ...up], { signal });
  return parseRecord(app, await mustExec(machine, ['consul', 'kv', 'get', `app/${app}`]));
}

async function removeIdleApp(app: string, nodes: readonly string[]): Promise<void> {
  const { exitCode, stderr } = await lab.exec('node1', ['covey', 'app', 'destroy', app, '--yes', '--wait']);
  if (exitCode !== 0 && !stderr.includes('There is no app'))
    throw new Error(`Cannot destroy ${app}: ${stderr}`);
  const snapshots = ['find', '/var/lib/buttervolume/snapshots', '-maxdepth', '1', '-name', `${app}_*`];
  for (const node of nodes)
    await mustExec(names.machine(node), [...snapshots, '-exec', 'btrfs', 'subvolume', 'delete', '{}', '+']);
}

import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { docker } from '../../lab/docker.ts';
import { startPlainHost } from '../../lab/plain-host.ts';
import { images, names } from '../../lab/settings.ts';
import { APP_DIRECTORY, type BenchApp, type BenchContext, type DataSize } from '../cutover/app.ts';
import { execOn, runOperation } from '../cutover/commands.ts';

const KEY = '/root/bench-key';
const COPY = `tar -C "$1" -cf - . | ssh -i ${KEY} -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null "root@$2" tar -C /srv/data -xf -`;
const COMPOSE = ['docker', 'compose', '--project-directory', '/srv/app'];

/**
 * Starts a Docker host without covey. Returns a function that moves an app there by hand, and
 * returns the downtime in milliseconds. The function leaves the app stopped on its master.
 */
export async function prepareTarCopy({
  cleanup,
  signal,
}: BenchContext): Promise<(app: BenchApp, size: DataSize) => Promise<number>> {
  const directory = await mkdtemp(join(tmpdir(), 'covey-bench-'));
  cleanup.add(() => rm(directory, { recursive: true }));
  const host = await startPlainHost({ directory });
  cleanup.add(host.remove);
  for (const name of ['server.pl', 'writer.pl'])
    await host.write('/srv/app', { [name]: await readFile(new URL(name, APP_DIRECTORY), 'utf8') });

  return async (app, size) => {
    const master = app.master();
    await docker(['cp', host.key, `${names.machine(master)}:${KEY}`]);
    cleanup.add(() => execOn(master, ['rm', '-f', KEY]));
    await host.write('/srv/app', { 'compose.yaml': composeFile(size) });
    await host.exec(['mkdir', '/srv/data']);

    // The peer would restart containers that were stopped by hand.
    const stopSteps = await runOperation(['stop', app.name], signal);
    const stopMs = stopSteps.find(({ title }) => title.startsWith('stop'))?.ms ?? 0;
    const startedAt = performance.now();
    await execOn(
      master,
      ['bash', '-o', 'pipefail', '-c', COPY, 'bash', app.volumePath, host.address],
      signal,
    );
    await host.exec([...COMPOSE, 'up', '--detach']);
    const downtimeMs = stopMs + performance.now() - startedAt;

    await host.exec([...COMPOSE, 'down']);
    await host.exec(['rm', '-r', '/srv/data']);
    return downtimeMs;
  };
}

function composeFile({ mib, files }: DataSize): string {
  const service = { image: images.trixie, volumes: ['/srv/app:/srv:ro', '/srv/data:/data'] };
  return JSON.stringify({
    services: {
      web: { ...service, command: ['perl', '/srv/server.pl'] },
      writer: { ...service, command: ['perl', '/srv/writer.pl', '/data', `${mib}`, `${files}`] },
    },
  });
}

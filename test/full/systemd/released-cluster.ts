// Sets up the servers with the CLI of a released version.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { withCheckout } from '../../../lab/past-peer.ts';
import { RELEASES } from '../../../lab/releases.ts';
import { pipe, run } from '../../../lab/run.ts';
import { images, serviceImages } from '../../../lab/settings.ts';
import { install, tempDir } from '../../integration/peer/installed.ts';
import { machines, must, SERVERS } from './servers.ts';

const installRelease = (version: keyof typeof RELEASES) =>
  withCheckout(RELEASES[version], undefined, async (checkout) => {
    const tags = serviceImages(await readFile(join(checkout, 'docker-compose.yml'), 'utf8'));
    for (const [service, tag] of Object.entries(tags)) await machines.mirror(images[service], tag);
    await run(['npm', 'ci', '--ignore-scripts', '--no-audit'], { cwd: checkout });
    const output = await run(['npm', 'pack', '--pack-destination', tempDir], { cwd: checkout });
    return install(join(tempDir, output.split('\n').at(-1)), 'release');
  });

/** Creates a cluster of all servers, and returns the `program` option for that version's CLI. */
export async function initClusterAt(version: keyof typeof RELEASES): Promise<string> {
  const program = await installRelease(version);
  await must(['cluster', 'init', 'root@server1', '--certificates', 'internal', '--store-size', '3G'], {
    program,
  });
  const ssh = join(machines.programs, 'ssh');
  for (const server of SERVERS.slice(1)) {
    // These releases would build the same image on each server.
    await machines.on(
      server,
      'sh',
      '-c',
      'apt-get update && apt-get install -y --no-install-recommends docker.io docker-cli',
    );
    await pipe(
      [ssh, 'root@server1', 'docker', 'save', images.peer],
      [ssh, `root@${server}`, 'docker', 'load'],
    );
    await must(['cluster', 'add', `root@${server}`, '--store-size', '3G'], { program });
  }
  return program;
}

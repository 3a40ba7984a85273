import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { mustExec } from '../lab/containers.ts';
import * as lab from '../lab/lab.ts';
import { names } from '../lab/settings.ts';
import { dockerTools } from '../test/support/docker-tools.ts';

/** Returns the environment for a CLI on this machine that operates the lab through node1. */
export async function operatorEnvironment(home: string): Promise<Record<string, string>> {
  const tls = join(home, 'tls');
  await mkdir(tls);
  for (const name of ['ca.pem', 'operator.pem', 'operator.key']) {
    const pem = await mustExec(names.machine('node1'), ['cat', `/etc/covey/tls/${name}`]);
    await writeFile(join(tls, name), pem, { mode: 0o600 });
  }
  return {
    PATH: process.env.PATH ?? '',
    HOME: home,
    DOCKER_CONFIG: (await dockerTools()).dockerConfig,
    COVEY_TLS_DIR: tls,
    COVEY_PEERS: `${await lab.address('node1')}:7700`,
  };
}

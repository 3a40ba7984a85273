import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { chmod, copyFile, cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CLUSTER_SUBNET } from '../src/access/people.ts';
import { initCa, issueCertificate } from '../src/rpc/ca.ts';
import type { GitAccess } from './git-server.ts';
import { digest, root } from './settings.ts';

/** The host directory with the lab's state: its CA, certificates and Consul gossip key. */
export const STATE_DIR = join(root, '.lab');

/** One machine of the lab. */
export interface Machine {
  name: string;
  address: string;
}

/**
 * Stages the files that turn a container into a specific machine: `/opt/covey` (the node's
 * packaging) and `/etc/covey` (certificates, keys and the settings for node/install.sh). Returns
 * the directory to copy to the machine's `/`.
 * @param checkout the version of covey whose `node/` and `docker-compose.yml` the machine gets
 */
export async function stageMachineFiles(
  machine: Machine,
  all: readonly Machine[],
  git: GitAccess,
  checkout: string,
): Promise<string> {
  const stage = join(STATE_DIR, 'stage', machine.name);
  await rm(stage, { recursive: true, force: true });
  const etc = join(stage, 'etc/covey');
  await stagePackaging(checkout, stage);
  await cp(await ensureCertificates(machine), join(etc, 'tls'), { recursive: true });

  await writeSecretFile(join(etc, 'ssh/id'), git.id);
  await writeSecretFile(join(etc, 'ssh/known_hosts'), git.knownHosts);
  const others = all.filter((other) => other.name !== machine.name).map((other) => other.address);
  const settings = {
    NAME: machine.name,
    ADDRESS: machine.address,
    JOIN: others.join(','),
    EXPECT: String(all.length),
    ENCRYPT: await gossipKey(),
    CONSUL: 'closed',
    CERTIFICATES: 'internal',
    SUBNET: CLUSTER_SUBNET,
    STORE_FILE: `/store/${machine.name}.img`,
  };
  await writeSecretFile(
    join(etc, 'node.env'),
    Object.entries(settings)
      .map(([key, value]) => `${key}=${value}\n`)
      .join(''),
  );
  return stage;
}

/** Copies the installer and the compose file of a checkout to `opt/covey` below `stage`. */
export async function stagePackaging(checkout: string, stage: string): Promise<void> {
  const opt = join(stage, 'opt/covey');
  await mkdir(opt, { recursive: true });
  await cp(join(checkout, 'node'), join(opt, 'node'), { recursive: true });
  await copyFile(join(checkout, 'docker-compose.yml'), join(opt, 'docker-compose.yml'));
}

async function writeSecretFile(path: string, text: string): Promise<void> {
  await mkdir(join(path, '..'), { recursive: true, mode: 0o700 });
  await writeFile(path, text, { mode: 0o600 });
}

/** Returns a directory with the machine's peer and operator certificates. Issues them only once. */
async function ensureCertificates(machine: Machine): Promise<string> {
  const dir = join(STATE_DIR, 'ca');
  const out = join(STATE_DIR, 'tls', `${machine.name}-${machine.address}`);
  if (existsSync(join(out, 'operator.pem'))) return out;
  await mkdir(out, { recursive: true, mode: 0o700 });
  await issueCertificate({ name: machine.name, dir, out, san: [machine.address], role: 'peer', force: true });
  await issueCertificate({ name: `operator-${machine.name}`, dir, out, role: 'operator', force: true });
  await chmod(out, 0o700);
  return out;
}

/**
 * Returns a hash of the lab's CA and gossip key. Machines with another identity cannot join this
 * lab: they belong to another checkout, or to a state directory that was removed.
 */
export async function labIdentity(): Promise<string> {
  const dir = join(STATE_DIR, 'ca');
  if (!existsSync(join(dir, 'ca.pem'))) {
    await mkdir(dir, { recursive: true, mode: 0o700 });
    await initCa({ dir, force: true });
  }
  return digest(await readFile(join(dir, 'ca.pem')), await gossipKey());
}

async function gossipKey(): Promise<string> {
  const path = join(STATE_DIR, 'gossip.key');
  if (!existsSync(path)) await writeSecretFile(path, randomBytes(32).toString('base64'));
  return readFile(path, 'utf8');
}

import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { load } from 'js-yaml';
import { CoveyError } from '../src/lib/errors.ts';

/** The project's root directory, with a trailing slash. */
export const root = fileURLToPath(new URL('..', import.meta.url));

/**
 * The label on every Docker object that the lab creates, so that `down` finds them in any state.
 */
export const label = 'covey.lab';

export const names = {
  network: 'covey-lab',
  /** The Docker volume that contains the machines' system disks and volume stores. */
  store: 'covey-lab-store',
  /** The Docker volume with the `node_modules` of temporary machines. */
  modules: 'covey-lab-modules',
  git: 'covey-lab-git',
  dns: 'covey-lab-dns',
  machine: (node: string): string => `covey-lab-${node}`,
} as const;

/** Settings of the host and its lab machines. They are not peer settings, so they are read here. */
export const host = {
  isRoot: process.getuid?.() === 0,
  isDebian: existsSync('/etc/os-release') && /^ID="?debian"?$/m.test(readFileSync('/etc/os-release', 'utf8')),
  extraCa: process.env.NODE_EXTRA_CA_CERTS,
  /** The Debian release that provides Docker, compose and all other packages on the machines. */
  debian: process.env.COVEY_LAB_DEBIAN || 'trixie',
  /**
   * If not empty, the Ubuntu release that the nodes run instead. All machines then get Docker's own
   * packages.
   */
  ubuntu: process.env.COVEY_LAB_UBUNTU || '',
  /** The image store of the machines' engines: `graph` (the graph driver) or `containerd`. */
  store: process.env.COVEY_LAB_STORE || 'graph',
  /** `official` forbids stand-ins for public images, and `any` allows them. */
  origin: process.env.COVEY_LAB_IMAGES || 'any',
} as const;

type MachineKind = Record<'debian' | 'ubuntu' | 'store' | 'origin', string>;

/** Throws `invalid` if a COVEY_LAB_ variable has an invalid value. */
export function assertMachineKind({ debian, ubuntu, store, origin }: MachineKind = host): void {
  for (const [name, value, pattern, expected] of [
    ['DEBIAN', debian, /^[a-z]+$/, 'the name of a Debian release, such as trixie or forky'],
    ['UBUNTU', ubuntu, /^[a-z]*$/, 'the name of an Ubuntu release, such as noble'],
    ['STORE', store, /^(graph|containerd)$/, 'graph or containerd'],
    ['IMAGES', origin, /^(any|official)$/, 'any or official'],
  ] as const) {
    if (!pattern.test(value))
      throw new CoveyError('invalid', `COVEY_LAB_${name} has the invalid value ${JSON.stringify(value)}.`, {
        hint: `Set it to ${expected}.`,
      });
  }
}

/**
 * Each variant has its own template, because an engine cannot use the data of an older engine or of
 * another image store.
 */
const variant = [host.ubuntu || host.debian, host.store].filter(
  (each) => each !== 'trixie' && each !== 'graph',
);
export const template = ['template', ...variant].join('-');

/** Returns the tag of a machine image that is based on a Debian or Ubuntu release. */
function machineTag(name: string, release: string): string {
  if (host.ubuntu) return `covey-lab/${name}:${release}-docker-ce`;
  return `covey-lab/${name}:${release === 'trixie' ? 'latest' : release}`;
}

type Service = 'haproxy' | 'caddy' | 'consul';

/** Returns the image tags in the text of a node's compose file. */
export function serviceImages(composeFile: string): Record<Service, string> {
  const { services } = load(composeFile) as { services: Record<Service, { image: string }> };
  return { haproxy: services.haproxy.image, caddy: services.caddy.image, consul: services.consul.image };
}

/** The image from which the peer's Dockerfile copies compose. */
const [composeImage = ''] = /docker\/compose-bin:\S+/.exec(readFileSync(`${root}Dockerfile`, 'utf8')) ?? [];

/**
 * Image tags. Those above `peerDeps` are public names, so the lab can pull or build them. A built
 * image contains the version that Debian packages, whatever its tag says.
 */
export const images = {
  trixie: 'debian:trixie-slim',
  bookworm: 'debian:bookworm-slim',
  forky: 'debian:forky-slim',
  ...(host.ubuntu ? { ubuntu: `ubuntu:${host.ubuntu}` } : {}),
  node: 'node:26-trixie-slim',
  /** The base of the peer's image up to 0.5.0. */
  pastNode: 'node:24-trixie-slim',
  compose: composeImage,
  ...serviceImages(readFileSync(`${root}docker-compose.yml`, 'utf8')),
  peerDeps: 'covey/peer-deps:latest',
  peer: 'covey/peer:latest',
  machine: machineTag('machine', host.ubuntu || host.debian),
  plain: machineTag('plain', host.ubuntu || host.debian),
  once: machineTag('once', host.debian),
  git: 'covey-lab/git:latest',
  dns: 'covey-lab/dns:latest',
  pebble: 'covey-lab/pebble:latest',
  registry: 'covey-lab/registry:latest',
} as const;

/** The Debian releases that covey supports on servers. */
export const SERVER_RELEASES = ['bookworm', 'trixie'] as const;
export type ServerRelease = (typeof SERVER_RELEASES)[number];

/**
 * The base of temporary machines. It is always Debian, whose packages the integration tests install.
 * Without COVEY_LAB_UBUNTU, it is the nodes' image.
 */
export const debianMachineImage = machineTag('machine', host.debian);

export const systemdImage = (release: ServerRelease): string => `covey-lab/systemd:${release}`;

/** Returns a short, stable hash of several texts or buffers, for detecting changes. */
export function digest(...parts: (string | Uint8Array)[]): string {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part).update('\0');
  return hash.digest('hex').slice(0, 16);
}

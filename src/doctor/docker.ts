import {
  type AppFinding,
  type Check,
  checks,
  combineAppFindings,
  error,
  type Finding,
  ok,
  warning,
} from './check.ts';
import { judgeFree } from './disks.ts';

/** Docker on the node. Each call throws where Docker does not answer. */
export interface DockerSource {
  network: string;
  haproxyContainer: string;
  driver: string;
  version(signal: AbortSignal): Promise<{ version: string; api: string }>;
  composeVersion(signal: AbortSignal): Promise<string>;
  networkExists(signal: AbortSignal): Promise<boolean>;
  /** Whether HAProxy's container is in the host's network; undefined where there is none. */
  haproxyOnHost(signal: AbortSignal): Promise<boolean | undefined>;
  /** Where images and containers are, in bytes, and how many more files fit; undefined: any. */
  disk(signal: AbortSignal): Promise<{ root: string; size: number; free: number; files: number | undefined }>;
  /** Why it could not make a further network; undefined: it could. */
  networkProblem(signal: AbortSignal): Promise<string | undefined>;
  storage(signal: AbortSignal): Promise<{ driver: string; isContainerd: boolean }>;
  /** Name -> MTU of each bridge network that has a route to the outside. */
  networkMtus(signal: AbortSignal): Promise<ReadonlyMap<string, number>>;
  /** What the plugin that listens under the driver's name says that it is. */
  driverKinds(signal: AbortSignal): Promise<readonly string[]>;
}

/** Older versions accept keys such as `post_start` and `gpus`, and ignore them. */
const COMPOSE = { major: 2, minor: 40 };

const ENGINE = 'Run `systemctl start docker`. If it fails, run `systemctl status docker` to see the cause.';

export function dockerChecks(source: DockerSource): Check[] {
  const image =
    "In covey's directory, run `docker compose build peer && docker compose up -d`. " +
    "The peer's image contains the Compose plugin.";
  return [
    ...checks(ENGINE, {
      docker: async (signal) => {
        const { version, api } = await source.version(signal);
        return ok(`Docker ${version}, API ${api}`);
      },
    }),
    ...checks(image, {
      'docker compose': async (signal) => judgeCompose(await source.composeVersion(signal)),
    }),
    ...checks(ENGINE, {
      'docker network': async (signal) => judgeNetwork(source.network, await source.networkExists(signal)),
      'docker disk': async (signal) => judgeDockerDisk(await source.disk(signal)),
      'docker addresses': async (signal) => judgeAddresses(await source.networkProblem(signal)),
      'docker storage': async (signal) => checkStorageDriver(await source.storage(signal)),
      'docker mtu': async (signal) => checkMtus(source.network, await source.networkMtus(signal)),
      'haproxy network': async (signal) =>
        judgeHaproxyNetwork(source.haproxyContainer, await source.haproxyOnHost(signal)),
    }),
    ...checks('Run `docker restart covey-peer`. The peer serves the volume driver.', {
      'volume driver': async (signal) => judgeDriver(source.driver, await source.driverKinds(signal)),
    }),
  ];
}

/** @param version as `docker compose version --short` says, `2.26.1-4` or `v2.39.0` */
export function judgeCompose(version: string): Finding {
  const [major = 0, minor = 0] = version.replace(/^v/, '').split('.').map(Number);
  const isOld = major < COMPOSE.major || (major === COMPOSE.major && minor < COMPOSE.minor);
  if (!isOld) return ok(`Compose ${version}`);
  return error(
    `Compose ${version || '(unknown version)'} is older than ${COMPOSE.major}.${COMPOSE.minor}`,
    "In covey's directory, run `docker compose build --pull peer && docker compose up -d`.",
  );
}

export function judgeNetwork(network: string, exists: boolean): Finding {
  if (exists) return ok(`network ${network} exists`);
  return error(
    `network ${network} does not exist`,
    "In covey's directory, run `node/install.sh && docker compose up -d`.",
  );
}

export function judgeDockerDisk(disk: Awaited<ReturnType<DockerSource['disk']>>): Finding {
  const room =
    'Check the usage with `docker system df`. Run `docker builder prune` to delete the build cache.';
  if ((disk.files ?? Number.POSITIVE_INFINITY) < 1_000)
    return error(`${disk.root} has fewer than 1,000 free inodes`, room);
  return judgeFree(disk, ` in ${disk.root}`, room);
}

export function judgeAddresses(problem: string | undefined): Finding {
  if (problem === undefined) return ok('Docker has free addresses for another network');
  return warning(
    `Docker cannot create a network for another app: ${problem}`,
    'Run `docker network prune` to remove unused networks, ' +
      'or add `default-address-pools` to /etc/docker/daemon.json. If you add pools, ' +
      'also set `bip` to the current address of docker0 (usually "172.17.0.1/16"), ' +
      'or that address changes.',
  );
}

export function checkStorageDriver({
  driver,
  isContainerd,
}: Awaited<ReturnType<DockerSource['storage']>>): Finding {
  if (isContainerd || driver === 'overlay2') return ok(`the storage driver is ${driver}`);
  return warning(
    `Docker uses the storage driver ${driver}, whose images cannot be sent to other nodes or backed up`,
    'Drain the node, set `"storage-driver": "overlay2"` in /etc/docker/daemon.json, restart Docker, ' +
      'and run `node/install.sh --start`. ' +
      "Docker then no longer shows the old driver's images and containers.",
  );
}

/** @param shared the network to which install.sh gave the MTU of the host's default route */
export function checkMtus(shared: string, mtus: ReadonlyMap<string, number>): Finding {
  const limit = mtus.get(shared) ?? Number.POSITIVE_INFINITY;
  const larger = [...mtus].filter(([, mtu]) => mtu > limit).map(([name]) => name);
  if (larger.length === 0) return ok(`no network has a larger MTU than ${shared}`);
  return warning(
    `the host's MTU is ${limit}, but these networks have a larger one, so large transfers can hang: ${larger.join(', ')}`,
    `Set the MTU to ${limit} in /etc/docker/daemon.json. ` +
      'See docs/getting-started/install.md, "An MTU below 1500".',
  );
}

export function judgeHaproxyNetwork(container: string, onHost: boolean | undefined): Finding {
  if (onHost) return ok(`${container} uses the host network`);
  return error(
    onHost === undefined
      ? `container ${container} does not exist`
      : `${container} does not use the host network`,
    'Check that docker-compose.yml has `network_mode: host` for HAProxy, ' +
      "then run `docker compose up -d haproxy` in covey's directory.",
  );
}

export function judgeDriver(driver: string, kinds: readonly string[]): Finding {
  if (kinds.includes('VolumeDriver')) return ok(`${driver} responds`);
  return error(
    `plugin ${driver} is not a volume driver (it implements: ${kinds.join(', ') || 'nothing'})`,
    'Run `docker restart covey-peer`.',
  );
}

/** An app that may reach another one where it asks for a service of its own. */
interface Mistakable {
  app: string;
  /** Of the service, or what it is called besides. */
  name: string;
  /** Compose project of the other one. */
  other: string;
}

/** @param look tells all of the node; throws where Docker does not answer */
export function serviceNameChecks(look: (signal: AbortSignal) => Promise<readonly Mistakable[]>): Check[] {
  return checks(ENGINE, { 'service names': async (signal) => judgeServiceNames(await look(signal)) });
}

function judgeServiceNames(mistakable: readonly Mistakable[]): Finding {
  const apps = Map.groupBy(mistakable, ({ app }) => app);
  const findings = [...apps].map(([app, all]): AppFinding => {
    const names = [...new Set(all.map(({ name }) => name))].join(', ');
    const others = [...new Set(all.map(({ other }) => other))].join(', ');
    const found = `${app} may reach containers of ${others} by the name ${names}: an older version of covey started the app`;
    const hint = 'Deploy the app again with `covey deploy REPO BRANCH`.';
    return { ...warning(found, hint), app, reason: 'service-name-ambiguous' };
  });
  return combineAppFindings(findings, 'no service name is ambiguous');
}

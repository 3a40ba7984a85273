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

const ENGINE = 'systemctl start docker; systemctl status docker says why it does not run';

export function dockerChecks(source: DockerSource): Check[] {
  const image =
    "in covey's folder: docker compose build peer && docker compose up -d (the peer's image holds the plugin)";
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
    ...checks('docker restart covey-peer (it serves the driver)', {
      'volume driver': async (signal) => judgeDriver(source.driver, await source.driverKinds(signal)),
    }),
  ];
}

/** @param version as `docker compose version --short` says, `2.26.1-4` or `v2.39.0` */
export function judgeCompose(version: string): Finding {
  const [major = 0, minor = 0] = version.replace(/^v/, '').split('.').map(Number);
  const isOld = major < COMPOSE.major || (major === COMPOSE.major && minor < COMPOSE.minor);
  if (!isOld) return ok(`compose ${version}`);
  return error(
    `compose ${version || 'without a version'} is older than ${COMPOSE.major}.${COMPOSE.minor}`,
    "in covey's folder: docker compose build --pull peer && docker compose up -d",
  );
}

export function judgeNetwork(network: string, exists: boolean): Finding {
  if (exists) return ok(`the network ${network} is there`);
  return error(
    `there is no network ${network}`,
    "in covey's folder: node/install.sh && docker compose up -d",
  );
}

export function judgeDockerDisk(disk: Awaited<ReturnType<DockerSource['disk']>>): Finding {
  const room =
    'make room: docker system df says what takes it, docker builder prune removes what builds have left';
  if ((disk.files ?? Number.POSITIVE_INFINITY) < 1_000)
    return error(`${disk.root} can have no more files`, room);
  return judgeFree(disk, ` in ${disk.root}`, room);
}

export function judgeAddresses(problem: string | undefined): Finding {
  if (problem === undefined) return ok('there is an address pool for a further network');
  return warning(
    `no app can get a network of its own: ${problem}`,
    'docker network prune removes networks that nobody uses; default-address-pools in /etc/docker/daemon.json gives more pools. ' +
      'Set "bip" there too, to the current address of docker0 (usually "172.17.0.1/16"), or that address changes',
  );
}

export function checkStorageDriver({
  driver,
  isContainerd,
}: Awaited<ReturnType<DockerSource['storage']>>): Finding {
  if (isContainerd || driver === 'overlay2') return ok(`images are stored by ${driver}`);
  return warning(
    `Docker uses the storage driver ${driver}, whose images cannot be sent to other nodes or backed up`,
    'drain the node, set "storage-driver": "overlay2" in /etc/docker/daemon.json, restart Docker, and run ' +
      "node/install.sh --start. Docker then no longer shows the old driver's images and containers",
  );
}

/** @param shared the network to which install.sh gave the MTU of the host's default route */
export function checkMtus(shared: string, mtus: ReadonlyMap<string, number>): Finding {
  const limit = mtus.get(shared) ?? Number.POSITIVE_INFINITY;
  const larger = [...mtus].filter(([, mtu]) => mtu > limit).map(([name]) => name);
  if (larger.length === 0) return ok(`no network has a larger MTU than ${shared}`);
  return warning(
    `the host's MTU is ${limit}, but these networks have a larger one, so large transfers can hang: ${larger.join(', ')}`,
    `set the MTU ${limit} in /etc/docker/daemon.json (docs/getting-started/install.md, "An MTU below 1500")`,
  );
}

export function judgeHaproxyNetwork(container: string, onHost: boolean | undefined): Finding {
  if (onHost) return ok(`${container} is in the host's network`);
  return error(
    onHost === undefined ? `there is no container ${container}` : `${container} is not in the host's network`,
    "in covey's folder: docker compose up -d haproxy (network_mode: host in docker-compose.yml)",
  );
}

export function judgeDriver(driver: string, kinds: readonly string[]): Finding {
  if (kinds.includes('VolumeDriver')) return ok(`${driver} answers`);
  return error(
    `what answers as ${driver} is no volume driver (${kinds.join(', ') || 'it does not say what it is'})`,
    'docker restart covey-peer',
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
    const hint = 'deploy the app again with `covey deploy REPO BRANCH`';
    return { ...warning(found, hint), app, reason: 'service-name-ambiguous' };
  });
  return combineAppFindings(findings, 'each app reaches its own services by their names');
}

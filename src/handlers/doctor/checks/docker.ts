import {
  type AppFinding,
  type Check,
  combineAppFindings,
  defineChecks,
  errorFinding,
  type Finding,
  okFinding,
  warningFinding,
} from '../../../lib/check.ts';
import { checkFreeSpace } from './disks.ts';

/** Queries the node's Docker engine. Each call throws if Docker does not respond. */
export interface DockerSource {
  network: string;
  haproxyContainer: string;
  driver: string;
  version(signal: AbortSignal): Promise<{ version: string; api: string }>;
  composeVersion(signal: AbortSignal): Promise<string>;
  networkExists(signal: AbortSignal): Promise<boolean>;
  /**
   * Whether HAProxy's container uses the host network. Undefined if the container does not exist.
   */
  haproxyOnHost(signal: AbortSignal): Promise<boolean | undefined>;
  /**
   * Returns the disk of images and containers. Sizes are in bytes. `files` is the number of free
   * inodes, or undefined if there is no limit.
   */
  disk(signal: AbortSignal): Promise<{ root: string; size: number; free: number; files: number | undefined }>;
  /** Returns the reason why Docker cannot create another network, or undefined if it can. */
  networkProblem(signal: AbortSignal): Promise<string | undefined>;
  storage(signal: AbortSignal): Promise<{ driver: string; isContainerd: boolean }>;
  /** Name -> MTU of each bridge network that has a route to the outside. */
  networkMtus(signal: AbortSignal): Promise<ReadonlyMap<string, number>>;
  /** Returns the interfaces that the plugin under the driver's name implements. */
  driverKinds(signal: AbortSignal): Promise<readonly string[]>;
}

/** Older versions accept keys such as `post_start` and `gpus`, and ignore them. */
const MIN_COMPOSE = { major: 2, minor: 40 };

const ENGINE_HINT =
  'Run `systemctl start docker`. If it fails, run `systemctl status docker` to see the cause.';

export function dockerChecks(source: DockerSource): Check[] {
  const imageHint =
    "In covey's directory, run `docker compose build peer && docker compose up -d`. " +
    "The peer's image contains the Compose plugin.";
  return [
    ...defineChecks(ENGINE_HINT, {
      docker: async (signal) => {
        const { version, api } = await source.version(signal);
        return okFinding(`Docker ${version}, API ${api}`);
      },
    }),
    ...defineChecks(imageHint, {
      'docker compose': async (signal) => checkComposeVersion(await source.composeVersion(signal)),
    }),
    ...defineChecks(ENGINE_HINT, {
      'docker network': async (signal) =>
        checkDockerNetwork(source.network, await source.networkExists(signal)),
      'docker disk': async (signal) => checkDockerDisk(await source.disk(signal)),
      'docker addresses': async (signal) => checkAddressPools(await source.networkProblem(signal)),
      'docker storage': async (signal) => checkStorageDriver(await source.storage(signal)),
      'docker mtu': async (signal) => checkMtus(source.network, await source.networkMtus(signal)),
      'haproxy network': async (signal) =>
        checkHaproxyNetwork(source.haproxyContainer, await source.haproxyOnHost(signal)),
    }),
    ...defineChecks('Run `docker restart covey-peer`. The peer serves the volume driver.', {
      'volume driver': async (signal) => checkVolumeDriver(source.driver, await source.driverKinds(signal)),
    }),
  ];
}

/**
 * @param version the output of `docker compose version --short`, such as `2.26.1-4` or `v2.39.0`
 */
export function checkComposeVersion(version: string): Finding {
  const [major = 0, minor = 0] = version.replace(/^v/, '').split('.').map(Number);
  const isOld = major < MIN_COMPOSE.major || (major === MIN_COMPOSE.major && minor < MIN_COMPOSE.minor);
  if (!isOld) return okFinding(`Compose ${version}`);
  return errorFinding(
    `Compose ${version || '(unknown version)'} is older than ${MIN_COMPOSE.major}.${MIN_COMPOSE.minor}`,
    "In covey's directory, run `docker compose build --pull peer && docker compose up -d`.",
  );
}

export function checkDockerNetwork(network: string, exists: boolean): Finding {
  if (exists) return okFinding(`network ${network} exists`);
  return errorFinding(
    `network ${network} does not exist`,
    "In covey's directory, run `node/install.sh && docker compose up -d`.",
  );
}

export function checkDockerDisk(disk: Awaited<ReturnType<DockerSource['disk']>>): Finding {
  const hint =
    'Check the usage with `docker system df`. Run `docker builder prune` to delete the build cache.';
  if ((disk.files ?? Number.POSITIVE_INFINITY) < 1_000)
    return errorFinding(`${disk.root} has fewer than 1,000 free inodes`, hint);
  return checkFreeSpace(disk, ` in ${disk.root}`, hint);
}

export function checkAddressPools(problem: string | undefined): Finding {
  if (problem === undefined) return okFinding('Docker has free addresses for another network');
  return warningFinding(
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
  if (isContainerd || driver === 'overlay2') return okFinding(`the storage driver is ${driver}`);
  return warningFinding(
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
  if (larger.length === 0) return okFinding(`no network has a larger MTU than ${shared}`);
  return warningFinding(
    `the host's MTU is ${limit}, but these networks have a larger one, so large transfers can hang: ${larger.join(', ')}`,
    `Set the MTU to ${limit} in /etc/docker/daemon.json. ` +
      'See docs/getting-started/install.md, "An MTU below 1500".',
  );
}

export function checkHaproxyNetwork(container: string, onHost: boolean | undefined): Finding {
  if (onHost) return okFinding(`${container} uses the host network`);
  return errorFinding(
    onHost === undefined
      ? `container ${container} does not exist`
      : `${container} does not use the host network`,
    'Check that docker-compose.yml has `network_mode: host` for HAProxy, ' +
      "then run `docker compose up -d haproxy` in covey's directory.",
  );
}

export function checkVolumeDriver(driver: string, kinds: readonly string[]): Finding {
  if (kinds.includes('VolumeDriver')) return okFinding(`${driver} responds`);
  return errorFinding(
    `plugin ${driver} is not a volume driver (it implements: ${kinds.join(', ') || 'nothing'})`,
    'Run `docker restart covey-peer`.',
  );
}

/** An app that may reach another app's container when it resolves one of its own service names. */
interface AmbiguousName {
  app: string;
  /** The service name or alias. */
  name: string;
  /** The other app's Compose project. */
  other: string;
}

/** @param findAmbiguous returns all cases on the node, and throws if Docker does not respond */
export function serviceNameChecks(
  findAmbiguous: (signal: AbortSignal) => Promise<readonly AmbiguousName[]>,
): Check[] {
  return defineChecks(ENGINE_HINT, {
    'service names': async (signal) => checkServiceNames(await findAmbiguous(signal)),
  });
}

function checkServiceNames(ambiguous: readonly AmbiguousName[]): Finding {
  const apps = Map.groupBy(ambiguous, ({ app }) => app);
  const findings = [...apps].map(([app, all]): AppFinding => {
    const names = [...new Set(all.map(({ name }) => name))].join(', ');
    const others = [...new Set(all.map(({ other }) => other))].join(', ');
    const found = `${app} may reach containers of ${others} by the name ${names}: an older version of covey started the app`;
    const hint = 'Deploy the app again with `covey app deploy REPO BRANCH`.';
    return { ...warningFinding(found, hint), app, reason: 'service-name-ambiguous' };
  });
  return combineAppFindings(findings, 'no service name is ambiguous');
}

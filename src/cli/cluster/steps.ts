import { saveCluster } from '../clusters.ts';
import type { ClusterCa } from './cluster-ca.ts';
import type { MachineFacts } from './facts.ts';
import type { NodeFiles } from './files.ts';
import { saveIdentity } from './identities.ts';
import { copyNodeFiles, NODE_INSTALL_DIR, runInstaller } from './installer.ts';
import { saveSshDestination } from './inventory.ts';
import { type NamedNodeAddress, waitUntilNodeHealthy } from './join.ts';
import { preparationSteps, type SharedPeerImage } from './peer-image.ts';
import type { PlannedSetupStep, SetupProgressListener } from './reporter.ts';
import type { SshMachine } from './ssh.ts';

const SERVICES = ['covey-consul', 'covey-haproxy', 'covey-caddy', 'covey-peer'];

/** The inputs for setting up a node. */
export interface NodeSetup {
  cluster: string;
  machine: SshMachine;
  facts: MachineFacts;
  node: NamedNodeAddress;
  /** The address at which the CLI reaches the node. */
  cliAddress: string;
  /** Stored as the node's `publicAddresses`, unless it has that setting. */
  publicAddress?: string | undefined;
  /** The key file from `--identity`. */
  identity?: string | undefined;
  /** The addresses of the cluster's other nodes. */
  otherAddresses: readonly string[];
  /** The peers to save for the CLI, as `host:port`. */
  peers: readonly string[];
  files: NodeFiles;
  /** Set if several machines are set up together. */
  sharedImage?: SharedPeerImage | undefined;
  /** True if a node that is already running should also receive these files. */
  isUpgrade: boolean;
  /** In the format of `install.sh --store-size`. */
  storeSize: string | undefined;
  zone?: string | undefined;
  isWitness?: boolean | undefined;
  signal: AbortSignal;
}

interface Step extends PlannedSetupStep {
  run(ca: ClusterCa, onProgress: SetupProgressListener): Promise<void>;
}

/** Returns true if the machine runs as a node, of any version. */
export const isRunningNode = ({
  caDigest,
  containers,
}: Pick<MachineFacts, 'caDigest' | 'containers'>): boolean =>
  caDigest !== '' && SERVICES.every((name) => containers.includes(name));

/** Returns the steps that set up a node, once the cluster has its CA. */
export function planNodeSetup({
  cluster,
  machine,
  facts,
  node,
  cliAddress,
  publicAddress,
  identity,
  otherAddresses,
  peers,
  files,
  sharedImage,
  isUpgrade,
  storeSize,
  zone,
  isWitness,
  signal,
}: NodeSetup): Step[] {
  const hasFiles = facts.files === files.digest;
  // After an interrupted upgrade, the files are current but the running version is older.
  const isInstalled = isRunningNode(facts) && !isUpgrade;
  const settings = [...(zone === undefined ? [] : ['--zone', zone]), ...(isWitness ? ['--witness'] : [])];
  const keepsIdentity = isUpgrade || isInstalled;
  const installation = sharedImage
    ? 'create the volume store and start the node'
    : `install ${facts.docker === '' ? 'Docker and other ' : ''}missing packages, build the peer's image and start the node`;
  return [
    {
      name: 'files',
      about: `copy covey to ${NODE_INSTALL_DIR}`,
      isDone: isInstalled || hasFiles,
      run: () => copyNodeFiles(machine, files, signal),
    },
    ...(sharedImage === undefined
      ? []
      : preparationSteps({ machine, facts }, sharedImage, signal).map(
          ({ run, ...step }): Step => ({
            ...step,
            isDone: isInstalled,
            run: (_, onProgress) => run(onProgress),
          }),
        )),
    {
      name: 'node',
      about: isInstalled && settings.length > 0 ? "apply the node's settings" : installation,
      isDone: isInstalled && settings.length === 0,
      run: async (ca, onProgress) => {
        const options = [
          // The first node of a cluster elects itself leader.
          ...(otherAddresses.length === 0 ? ['--expect', '1'] : []),
          ...(storeSize === undefined ? [] : ['--store-size', storeSize]),
          ...(publicAddress === undefined ? [] : ['--public-address', publicAddress]),
        ];
        await runInstaller(machine, [...(keepsIdentity ? [] : options), ...settings, '--start'], {
          onProgress,
          signal,
          ...(!keepsIdentity && { bundle: await ca.bundle({ ...node, cliAddress }, otherAddresses) }),
        });
      },
    },
    {
      name: 'health',
      about: 'wait until `covey node doctor` reports no errors',
      isDone: false,
      run: async (ca) => waitUntilNodeHealthy({ ...node, address: cliAddress }, await ca.operator(), signal),
    },
    {
      name: 'access',
      about: 'configure the local CLI to connect to the node',
      isDone: false,
      run: async (ca) => {
        await saveCluster({ name: cluster, peers, keys: await ca.operator() });
        await saveSshDestination(cluster, node.name, machine.target);
        if (identity !== undefined) await saveIdentity(cluster, identity);
      },
    },
  ];
}

import { saveCluster } from '../clusters.ts';
import type { Authority } from './authority.ts';
import type { Facts } from './facts.ts';
import type { NodeFiles } from './files.ts';
import { type Member, untilWell } from './join.ts';
import type { Machine } from './ssh.ts';
import type { Planned, Tell } from './told.ts';

/** Where the package lies on a node. */
export const FOLDER = '/opt/covey';
const SERVICES = ['covey-consul', 'covey-haproxy', 'covey-caddy', 'covey-peer'];

/** Whole or not at all. */
const UNPACK = `set -eu
rm -rf "$1.new"
mkdir -p "$1.new"
tar -xzf - -C "$1.new"
echo "$2" > "$1.new/.made-of"
rm -rf "$1"
mv "$1.new" "$1"`;

/** What there is to make a node of. */
export interface Work {
  cluster: string;
  machine: Machine;
  facts: Facts;
  node: Member;
  /** The address by which the command reaches it. */
  reached: string;
  /** Addresses of those that are in the cluster already. */
  others: readonly string[];
  /** All that the command may ask from then on, `host:port`. */
  peers: readonly string[];
  files: NodeFiles;
  /** Whether a node that runs shall get these files too. */
  upgrades: boolean;
  /** As `install.sh` takes it. */
  storeSize: string | undefined;
  signal: AbortSignal;
}

interface Step extends Planned {
  run(authority: Authority, tell: Tell): Promise<void>;
}

/** Whether it runs as a node, of whatever version. */
export const isUp = ({ authority, containers }: Pick<Facts, 'authority' | 'containers'>): boolean =>
  authority !== '' && SERVICES.every((name) => containers.includes(name));

/** All that makes a node of a machine, once the cluster has its authority. */
export function stepsOf({
  cluster,
  machine,
  facts,
  node,
  reached,
  others,
  peers,
  files,
  upgrades,
  storeSize,
  signal,
}: Work): Step[] {
  const hasFiles = facts.files === files.digest;
  // An upgrade that broke off has brought the files, and what runs is older.
  const runs = isUp(facts) && !upgrades;
  return [
    {
      name: 'files',
      about: `copy covey to ${FOLDER}`,
      isDone: runs || hasFiles,
      run: async () => {
        const argv = ['sh', '-c', UNPACK, 'sh', FOLDER, files.digest];
        await machine.run(argv, { what: 'Unpacking covey', signal, input: files.archive });
      },
    },
    {
      name: 'node',
      about: `install ${facts.docker === '' ? 'Docker and other ' : ''}missing packages, build the peer's image and start the node`,
      isDone: runs,
      run: async (authority, tell) => {
        const options = [
          // Who begins a cluster elects itself.
          ...(others.length === 0 ? ['--expect', '1'] : []),
          ...(storeSize === undefined ? [] : ['--store-size', storeSize]),
        ];
        const how = upgrades ? ['--same'] : options;
        await machine.run(['sh', `${FOLDER}/node/join.sh`, ...how, '--start'], {
          what: '`node/install.sh`',
          signal,
          input: upgrades ? '' : await authority.bundle({ ...node, reached }, others),
          onLine: (line) => {
            const [, said] = /^install: (.*)$/.exec(line) ?? [];
            if (said !== undefined) tell(said);
          },
        });
      },
    },
    {
      name: 'health',
      about: 'wait until `covey doctor` reports no errors',
      isDone: false,
      run: async (authority) => untilWell({ ...node, address: reached }, await authority.operator(), signal),
    },
    {
      name: 'access',
      about: 'configure the local CLI to connect to the node',
      isDone: false,
      run: async (authority) => {
        await saveCluster({ name: cluster, peers, keys: await authority.operator() });
      },
    },
  ];
}

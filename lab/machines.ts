import { CoveyError } from '../src/lib/errors.ts';
import { containerStatus, copyInto, diskOptions, mustExec } from './containers.ts';
import { runDiskCommand, waitForEngine } from './disk.ts';
import { docker, inspect } from './docker.ts';
import type { Machine } from './identity.ts';
import { killMachines } from './power-cut.ts';
import { digest, images, label, names } from './settings.ts';

const configLabel = `${label}.config`;
const ownerLabel = `${label}.of`;

/** The settings that all machines of a lab share. */
export interface MachineHost {
  /** The ID of the machines' image. */
  imageId: string;
  cgroupVersion: string;
  /** Distinguishes this lab from others (see `labIdentity`). */
  identity: string;
}

function createArguments(machine: Machine, { cgroupVersion, identity }: MachineHost): string[] {
  const network = ['--network', names.network, '--ip', machine.address, '--network-alias', machine.name];
  return [
    ...['--name', names.machine(machine.name), '--hostname', machine.name, '--label', `${label}=machine`],
    ...['--label', `${ownerLabel}=${identity}`],
    ...[
      ...network,
      '--env',
      `LAB_NODE=${machine.name}`,
      '--stop-timeout',
      '45',
      ...diskOptions(cgroupVersion),
    ],
  ];
}

/**
 * Removes the machines of another checkout and returns their names. They would keep contacting this
 * lab's machines, which have the same addresses but different keys.
 */
export async function removeForeignMachines({ identity, cgroupVersion }: MachineHost): Promise<string[]> {
  const format = `{{.Names}} {{.Label "${ownerLabel}"}}`;
  const lines = await docker(['ps', '--all', '--filter', `label=${label}=machine`, '--format', format]);
  const others = lines.split('\n').flatMap((line) => {
    const [name = '', owner] = line.split(' ');
    return name === '' || owner === identity ? [] : [name];
  });
  if (others.length === 0) return [];
  await killMachines(['rm', '-f', '-v'], others);
  const nodes = others.map((container) => container.replace(names.machine(''), ''));
  await runDiskCommand('drop', cgroupVersion, nodes);
  return nodes.sort();
}

/**
 * Removes the machines whose configuration has changed, and creates fresh engine data for every
 * missing machine. An up-to-date machine keeps all its data.
 */
export async function prepareMachines(machines: readonly Machine[], host: MachineHost): Promise<void> {
  const fresh: string[] = [];
  for (const machine of machines) {
    const desiredConfig = configDigest(machine, host);
    const container = names.machine(machine.name);
    const current = await inspect('container', container, `{{index .Config.Labels "${configLabel}"}}`);
    if (current === desiredConfig) continue;
    if (current !== undefined) await killMachines(['rm', '-f', '-v'], [container]);
    fresh.push(machine.name);
  }
  if (fresh.length === 0) return;
  await runDiskCommand('drop', host.cgroupVersion, fresh);
  await runDiskCommand('clone', host.cgroupVersion, fresh);
}

function configDigest(machine: Machine, host: MachineHost): string {
  return digest(host.imageId, host.identity, ...createArguments(machine, host));
}

/**
 * Creates or starts a machine, copies the directory `files` to it, and waits until its engine
 * responds.
 */
export async function startMachine(
  machine: Machine,
  files: string,
  host: MachineHost,
  signal?: AbortSignal,
): Promise<void> {
  const container = names.machine(machine.name);
  const previousStatus = await containerStatus(container);
  if (previousStatus === undefined) {
    const config = configDigest(machine, host);
    await docker([
      'create',
      ...createArguments(machine, host),
      '--label',
      `${configLabel}=${config}`,
      images.machine,
    ]);
  }
  await copyInto(container, files);
  if (previousStatus !== 'running') await docker(['start', container]);
  await waitForEngine(container, signal);
  if (previousStatus === 'running') {
    await setPartition(machine.name, false);
    // An interrupted test may have left the peer of any release.
    await mustExec(container, ['/opt/covey/node/install.sh', '--skip-versions']);
  }
}

/** Makes the peer watch a new release for only a second: the lab deploys many tiny apps. */
export async function shortenHealthWatch(container: string): Promise<void> {
  const script = 'grep -qxF "$1" "$2" || echo "$1" >> "$2"';
  await mustExec(container, ['sh', '-c', script, 'sh', 'health: { steady: 1s }', '/etc/covey/covey.yml']);
}

/** Returns the name of a machine's container. Throws `not-found` if the machine does not exist. */
export async function mustExist(node: string): Promise<string> {
  const container = names.machine(node);
  if (!/^[a-z0-9]+$/.test(node) || (await containerStatus(container)) === undefined) {
    throw new CoveyError('not-found', `The lab has no machine ${node}.`, {
      hint: 'Run `npm run lab -- list` to list the machines, or `npm run lab -- up` to create them.',
    });
  }
  return container;
}

/**
 * Disconnects a machine from all others, or reconnects it. Packets are dropped silently, as by a
 * dead switch. The rules are in the mangle table, which the nested engine does not use, so they
 * apply to the traffic of all containers.
 */
export async function setPartition(node: string, isPartitioned: boolean): Promise<void> {
  const container = await mustExist(node);
  const rules = [
    ['PREROUTING', '-i'],
    ['POSTROUTING', '-o'],
  ] as const;
  for (const tool of ['iptables', 'ip6tables']) {
    for (const [chain, direction] of rules) {
      const rule = [chain, direction, 'eth0', '-j', 'DROP'];
      // Deleting every copy of the rule first makes both directions idempotent.
      const script = `while ${tool} -w -t mangle -D "$@" 2>/dev/null; do :; done`;
      await mustExec(container, ['sh', '-c', script, 'sh', ...rule]);
      if (isPartitioned) await mustExec(container, [tool, '-w', '-t', 'mangle', '-I', ...rule]);
    }
  }
}

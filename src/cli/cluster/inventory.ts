// The SSH destinations of a cluster's nodes. They are saved on the operator's machine, because user
// names and host aliases differ between operators.
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { inspectMachine, type MachineFacts } from './facts.ts';
import type { NamedNodeAddress } from './join.ts';
import { localState } from './local-state.ts';
import { createSshMachine, NOT_ROOT_PROBLEM, type SshMachine } from './ssh.ts';

export interface InspectedMachine {
  machine: SshMachine;
  facts: MachineFacts;
}

/** A saved cluster's name, and the digest of its CA certificate. */
export interface ClusterIdentity {
  cluster: string;
  caDigest: string;
}

const destinationsOf = (cluster: string) => localState(cluster, 'ssh.json', z.record(z.string(), z.string()));

export async function saveSshDestination(cluster: string, node: string, target: string): Promise<void> {
  const file = destinationsOf(cluster);
  await file.write({ ...(await file.read()), [node]: target });
}

/** Returns the destination with which the node was set up, or else root at the node's address. */
export async function sshDestinationOf(
  cluster: string,
  { name, address }: NamedNodeAddress,
): Promise<string> {
  const saved = new Map(Object.entries((await destinationsOf(cluster).read()) ?? {}));
  return saved.get(name) ?? `root@${address}`;
}

/** Inspects a machine. Errors: `refused` without root access, and those of SSH. */
export async function inspectAsRoot(target: string, signal: AbortSignal): Promise<InspectedMachine> {
  const machine = createSshMachine(target);
  const facts = await inspectMachine(machine, signal);
  if (facts.isRoot) return { machine, facts };
  throw new CoveyError('refused', `Cannot run commands as root on ${target}.`, { hint: NOT_ROOT_PROBLEM });
}

/** Saves each destination for the node that it leads to. Errors: `refused` if it leads to none. */
export async function learnSshDestinations(
  { cluster, caDigest }: ClusterIdentity,
  targets: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  for (const target of targets) {
    const { facts } = await inspectAsRoot(target, signal);
    if (facts.caDigest !== caDigest)
      throw new CoveyError('refused', `${target} is not a node of the cluster ${cluster}.`, {
        hint: 'Check the destination, or select another cluster with `--cluster`.',
      });
    await saveSshDestination(cluster, facts.node.name, target);
  }
}

/**
 * Inspects a node, and checks that its SSH destination still leads to it.
 * @param hint explains how the command accepts another destination
 */
export async function inspectNode(
  { cluster, caDigest }: ClusterIdentity,
  node: NamedNodeAddress,
  hint: string,
  signal: AbortSignal,
): Promise<InspectedMachine> {
  const target = await sshDestinationOf(cluster, node);
  const inspected = await inspectAsRoot(target, signal).catch((thrown: unknown) => {
    const error = asCoveyError(thrown);
    // The same error, with a second remedy.
    throw new CoveyError(error.code, error.message, {
      cause: error,
      hint: `${error.hint ?? ''}\n${hint}`.trim(),
    });
  });
  if (inspected.facts.caDigest === caDigest && inspected.facts.node.name === node.name) return inspected;
  throw new CoveyError('refused', `${target} is not the node ${node.name} of the cluster ${cluster}.`, {
    hint,
  });
}

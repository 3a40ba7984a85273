import type { RunResult } from '../../lab/run.ts';
import { must, NODES, type NodeName, type PublishedApp, runOn } from './support.ts';

/** The directory in which a peer checks for armed fault points (src/lib/faults.ts). */
const FAULTS_DIR = '/var/lib/covey/faults';

/** An armed fault point of a node's peer. */
export interface ArmedPoint {
  /**
   * Resolves once the peer has reached the point. If `command` exits before that, it rejects with
   * the command's output.
   */
  reached(command?: Promise<RunResult>): Promise<void>;
  /** Lets a peer that is waiting at the point continue. */
  release(): Promise<void>;
}

/**
 * Arms a fault point. The next time that the node's peer reaches it, the peer fails the step, dies
 * or waits.
 */
export async function arm(node: string, point: string, mode: 'fail' | 'kill' | 'wait'): Promise<ArmedPoint> {
  await must(node, 'mkdir', '-p', FAULTS_DIR);
  // Remove a stale marker first: a machine that lost power may still have one.
  const script = 'rm -f "$2.reached" && printf %s "$1" > "$2.new" && mv "$2.new" "$2"';
  await must(node, 'sh', '-c', script, 'sh', mode, `${FAULTS_DIR}/${point}`);
  return {
    reached: async (command) => {
      const script = 'i=0; until [ -e "$1" ]; do i=$((i+1)); [ $i -lt 2400 ] || exit 1; sleep 0.05; done';
      const marker = must(node, 'sh', '-c', script, 'sh', `${FAULTS_DIR}/${point}.reached`);
      const earlyExit = command?.then(({ exitCode, stdout, stderr }) => {
        throw new Error(`The command exited with status ${exitCode} before ${point}:\n${stdout}${stderr}`);
      });
      await Promise.race(earlyExit ? [marker, earlyExit] : [marker]);
    },
    release: async () => {
      await must(node, 'rm', '-f', `${FAULTS_DIR}/${point}`, `${FAULTS_DIR}/${point}.reached`);
    },
  };
}

/**
 * Removes all armed fault points of a node. Failures are ignored, because the machine may be off.
 */
export async function disarm(node: NodeName): Promise<void> {
  await runOn(node, ['rm', '-rf', FAULTS_DIR]);
}

/**
 * Returns the iptables rule that blocks only the git server. It applies to the peer, which uses the
 * machine's network.
 */
async function gitBlockRule(node: NodeName): Promise<string[]> {
  const [address = ''] = (await must(node, 'getent', 'hosts', 'git')).split(/\s+/);
  if (address === '') throw new Error(`${node} cannot resolve the git server.`);
  return ['OUTPUT', '-d', address, '-j', 'REJECT'];
}
/** Blocks the git server on these machines. They can still reach each other. */
export async function cutOffGit({ http }: PublishedApp, ...nodes: NodeName[]): Promise<void> {
  for (const node of nodes) {
    await must(node, 'iptables', '-w', '-I', ...(await gitBlockRule(node)));
    if ((await runOn(node, ['git', 'ls-remote', http])).exitCode === 0)
      throw new Error(`${node} can still reach the git server.`);
  }
}
/** Removes every copy of the rule that blocks the git server. */
export async function reconnectGit(nodes: readonly NodeName[] = NODES): Promise<void> {
  for (const node of nodes) {
    const rule = await gitBlockRule(node);
    while ((await runOn(node, ['iptables', '-w', '-C', ...rule])).exitCode === 0)
      await must(node, 'iptables', '-w', '-D', ...rule);
  }
}

import type { Node__Output as Node } from '../../../generated/covey/v1/Node.ts';
import type { NodeMaintenance } from '../../../workflows/rolling/maintain-node.ts';
import type { InspectedMachine } from '../inventory.ts';

export interface RollingNode extends InspectedMachine {
  node: Node;
}

interface JobContext extends Pick<NodeMaintenance, 'step' | 'signal' | 'timeoutMs'> {
  target: RollingNode;
  all: readonly RollingNode[];
  /** The value that an interrupted run has saved for this node. */
  checkpoint: string | undefined;
  saveCheckpoint(value: string): Promise<void>;
}

/** The work that a rolling command does on each node. */
export interface RollingJob {
  /** The words after `covey cluster`. */
  command: string;
  describe(target: RollingNode): string;
  /** @param wasFinished true if an interrupted run of this command has finished the node */
  isNeeded(target: RollingNode, wasFinished: boolean): boolean;
  /** Returns why the work is impossible, with the fix. */
  problem(target: RollingNode): string | undefined;
  /** Runs while the node still serves. */
  prepare?(context: JobContext): Promise<void>;
  work(context: JobContext & Parameters<NodeMaintenance['work']>[0]): Promise<void>;
}

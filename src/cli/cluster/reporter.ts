import { formatSize } from '../../lib/bytes.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { print, printJson, sanitizeLine } from '../output.ts';
import type { MachineFacts } from './facts.ts';
import type { PreflightResult } from './preflight.ts';
import { publicAddressWarning } from './public-address.ts';

/** Receives the progress messages of a running step. */
export type SetupProgressListener = (line: string) => void;

/** A step of `covey cluster`. With `--plan --json`, it is printed unchanged. */
export interface PlannedSetupStep {
  name: string;
  /** A description that fits after "would". */
  about: string;
  isDone: boolean;
}

type MachineFindings = PreflightResult & { publicAddress: string | undefined; warnings: readonly string[] };

/** Prints the progress of `covey cluster` as text, or as one JSON object per line. */
export interface SetupReporter {
  machine(facts: MachineFacts, findings: MachineFindings): void;
  plan(steps: readonly PlannedSetupStep[], problems: readonly string[]): void;
  /** Reports progress that belongs to no step. */
  note(message: string): void;
  /** Reports a step that an earlier run has completed. */
  alreadyDone(step: PlannedSetupStep): void;
  /** Runs a step. If it fails, the error names the step. */
  step<T>(step: PlannedSetupStep, work: (onProgress: SetupProgressListener) => Promise<T>): Promise<T>;
  /** @param isDefault true if this is the CLI's default cluster */
  finished(cluster: string, node: { name: string; address: string }, isDefault: boolean): void;
  /** Reports that Consul now accepts only these nodes. */
  secured(nodes: readonly string[]): void;
}

/** @param node labels the output, for a command that works on several machines */
export function createSetupReporter(json: boolean, node?: string): SetupReporter {
  const prefix = node === undefined ? '' : `[${sanitizeLine(node)}] `;
  const emit = (line: string, object: object) =>
    json ? printJson({ node, ...object }) : print(prefix + line);
  return {
    note: (message) => emit(sanitizeLine(message), { detail: sanitizeLine(message) }),
    machine: ({ title, arch, free, containers }, { name, address, isNode, publicAddress, warnings }) => {
      if (json) {
        // Scripts parse the output of `--plan --json` as one object.
        for (const each of warnings) process.stderr.write(`warning: ${sanitizeLine(`${name}: ${each}`)}\n`);
        return;
      }
      const warning = isNode ? undefined : publicAddressWarning(address);
      const already = isNode ? ', already a node' : '';
      print(`${name} (${address}): ${sanitizeLine(title)}, ${arch}, ${formatSize(free)} free${already}`);
      if (publicAddress !== undefined) print(`  public address: ${publicAddress}`);
      if (warning !== undefined) print(`  warning: ${warning}`);
      for (const each of warnings) print(`  warning: ${sanitizeLine(each)}`);
      const foreign = containers.filter((each) => !each.startsWith('covey-'));
      if (foreign.length > 0 && !isNode)
        print(`  existing containers are not changed: ${foreign.join(', ')}`);
    },
    plan: (steps, problems) => {
      if (json) return printJson({ node, problems, steps });
      for (const problem of problems) print(`  problem: ${problem}`);
      for (const { name, about: description, isDone } of steps)
        print(`${name}: ${isDone ? 'already done' : `would ${description}`}`);
    },
    alreadyDone: ({ name }) => emit(`${name}: already done`, { step: name, state: 'there' }),
    step: async ({ name, about: description }, work) => {
      const startedAt = performance.now();
      emit(`${name}: ${description}`, { step: name, state: 'begun' });
      try {
        const result = await work((line) =>
          emit(`  ${sanitizeLine(line)}`, { step: name, detail: sanitizeLine(line) }),
        );
        const seconds = Math.round((performance.now() - startedAt) / 100) / 10;
        emit(`  done in ${seconds} s`, { step: name, state: 'done', seconds });
        return result;
      } catch (thrown) {
        const { code, message, hint } = asCoveyError(thrown);
        const resumeHint = 'Nothing has to be undone. Run the same command again to resume from this step.';
        // The step's own error, with the name of the step.
        throw new CoveyError(code, `Step "${name}" failed${node ? ` on ${node}` : ''}: ${message}`, {
          cause: thrown,
          hint: hint === undefined ? resumeHint : `${hint}\n${resumeHint}`,
        });
      }
    },
    finished: (cluster, { name, address }, isDefault) => {
      const next = isDefault
        ? 'Run `covey status` to check it.'
        : `Run \`covey cluster use ${cluster}\` to make this the default cluster.`;
      emit(`${name} is a node of the cluster ${cluster}. ${next}`, { cluster, name, address });
    },
    secured: (nodes) =>
      emit(`Consul now accepts connections only from ${nodes.join(', ')}.`, { closed: nodes }),
  };
}

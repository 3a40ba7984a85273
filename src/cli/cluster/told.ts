import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { plain, print, printJson } from '../output.ts';
import type { Facts } from './facts.ts';
import type { Judgement } from './judge.ts';
import { publicAddressWarning } from './public-address.ts';

/** What a step has to say while it works. */
export type Tell = (line: string) => void;

/** One thing to do. */
export interface Planned {
  name: string;
  /** As in "would …". */
  about: string;
  isDone: boolean;
}

/** Tells how it goes: lines for people, or an object a line. */
export interface Report {
  machine(facts: Facts, judgement: Judgement): void;
  plan(steps: readonly Planned[], problems: readonly string[]): void;
  /** A step that was done before. */
  there(step: Planned): void;
  /** Does a step. A failure says which it was. */
  step<T>(step: Planned, work: (tell: Tell) => Promise<T>): Promise<T>;
  /** @param isAsked whether the command asks this cluster where nobody names one */
  end(cluster: string, node: { name: string; address: string }, isAsked: boolean): void;
  /** Consul lets in these nodes alone. */
  closed(nodes: readonly string[]): void;
}

export function reportTo(json: boolean): Report {
  const say = (line: string, object: object) => (json ? printJson(object) : print(line));
  return {
    machine: ({ title, arch, free, containers }, { name, address, isNode }) => {
      if (json) return;
      const warning = isNode ? undefined : publicAddressWarning(address);
      const gib = (free / 1024 ** 3).toFixed(1);
      const already = isNode ? ', already a node' : '';
      print(`${name} (${address}): ${plain(title)}, ${arch}, ${gib} GiB free${already}`);
      if (warning !== undefined) print(`  warning: ${warning}`);
      const foreign = containers.filter((each) => !each.startsWith('covey-'));
      if (foreign.length > 0 && !isNode)
        print(`  existing containers are not changed: ${foreign.join(', ')}`);
    },
    plan: (steps, problems) => {
      if (json) return printJson({ problems, steps });
      for (const problem of problems) print(`  problem: ${problem}`);
      for (const { name, about, isDone } of steps)
        print(`${name}: ${isDone ? 'already done' : `would ${about}`}`);
    },
    there: ({ name }) => say(`${name}: already done`, { step: name, state: 'there' }),
    step: async ({ name, about }, work) => {
      const began = performance.now();
      say(`${name}: ${about}`, { step: name, state: 'begun' });
      try {
        const made = await work((line) => say(`  ${plain(line)}`, { step: name, detail: plain(line) }));
        const seconds = Math.round((performance.now() - began) / 100) / 10;
        say(`  done in ${seconds} s`, { step: name, state: 'done', seconds });
        return made;
      } catch (thrown) {
        const { code, message, hint } = asCoveyError(thrown);
        const goesOn = 'Nothing has to be undone. Run the same command again to resume from this step.';
        // What failed says why.
        throw new CoveyError(code, `Step "${name}" failed: ${message}`, {
          cause: thrown,
          hint: hint === undefined ? goesOn : `${hint}\n${goesOn}`,
        });
      }
    },
    end: (cluster, { name, address }, isAsked) => {
      const next = isAsked
        ? 'Run `covey status` to check it.'
        : `Run \`covey cluster use ${cluster}\` to make this the default cluster.`;
      say(`${name} is a node of the cluster ${cluster}. ${next}`, { cluster, name, address });
    },
    closed: (nodes) =>
      say(`Consul now accepts connections only from ${nodes.join(', ')}.`, { closed: nodes }),
  };
}

import { type Argument, Command, type Option } from 'commander';
import { clusterMethods } from '../../rpc/proto.ts';
import { plain, print } from '../output.ts';
import { type Session, withPeer } from '../session.ts';

// Somebody waits at the prompt: names that come later are of no use.
const patience = 2_000;

/**
 * `covey complete -- WORD…`, which the shells' scripts call: the words behind `covey` up to the
 * cursor, the last one unfinished. Prints a line `VALUE<tab>DESCRIPTION` for each candidate, or
 * `:files` or `:folders` where the shell knows better.
 */
export function complete(): Command {
  return new Command('complete')
    .description('print the completions for a partial command line')
    .argument('[words...]')
    .action(async (words: string[], _: object, command: Command) => {
      const program = command.parent ?? command;
      const before = words.slice(0, -1);
      const { words: fixed, kind, typed, prefix } = wanted(program, before, words.at(-1) ?? '');
      if (kind === 'files' || kind === 'folders') return print(`:${kind}`);
      const names = kind === undefined ? [] : await namesOf(kind, command, before);
      for (const { value, description } of [...fixed, ...names]) {
        if (value.startsWith(typed)) print(`${prefix}${value}\t${description}`);
      }
    });
}

/** Asked of the peer that the words before name, else of the usual one. */
async function namesOf(kind: Kind, command: Command, before: string[]): Promise<Candidate[]> {
  const ask = async ({ connection, signal }: Session) => {
    if (kind === 'apps') {
      const { apps } = await connection.call(clusterMethods.Apps, {}, { signal });
      return apps.map(({ name, master }) => [name, `on ${master}`] as const);
    }
    const { nodes } = await connection.call(clusterMethods.Nodes, {}, { signal });
    return nodes.map(({ name, state }) => [name, state] as const);
  };
  try {
    command.parent?.parseOptions(before);
    const names = await withPeer(command, ask, { limit: AbortSignal.timeout(patience) });
    return names.map(([value, description]) => ({ value: plain(value), description: plain(description) }));
  } catch {
    return []; // at a prompt nobody can be told
  }
}

interface Candidate {
  readonly value: string;
  readonly description: string;
}

/** What else may: names that a peer knows, or paths that the shell knows. */
type Kind = 'apps' | 'nodes' | 'files' | 'folders';

interface Wanted {
  readonly words: readonly Candidate[];
  readonly kind: Kind | undefined;
  /** What is typed of the word already; of `--master=no` it is `no`. */
  readonly typed: string;
  /** What goes before each candidate: of `--master=no` it is `--master=`. */
  readonly prefix: string;
}

/** By the name of an argument, or of an option's value, as the help shows it. */
const kinds: Readonly<Record<string, Kind>> = {
  app: 'apps',
  source: 'apps',
  target: 'apps',
  node: 'nodes',
  file: 'files',
  dir: 'folders',
};

/** What may stand at the cursor, by the words before it and what is typed already. */
export function wanted(program: Command, before: readonly string[], current: string): Wanted {
  const { command, position, open } = walk(program, before);
  if (open) return { ...valuesOf(open), typed: current, prefix: '' };
  const [, flag, value] = /^(--[^=]+)=(.*)$/.exec(current) ?? [];
  if (flag !== undefined && value !== undefined) {
    const option = findOption(command, flag);
    const { words, kind } = option && takesValue(option) ? valuesOf(option) : nothing;
    // Paths are the shell's business, and shells do not agree on what they complete behind a "=".
    const names = kind === 'files' || kind === 'folders' ? undefined : kind;
    return { words, kind: names, typed: value, prefix: `${flag}=` };
  }
  const rest = { typed: current, prefix: '' };
  if (current.startsWith('-')) return { words: optionsOf(command).map(ofOption), kind: undefined, ...rest };
  if (command.commands.length > 0) return { words: subcommandsOf(command), kind: undefined, ...rest };
  const places = command.registeredArguments;
  const last = places.at(-1);
  const argument = places[position] ?? (last?.variadic ? last : undefined);
  return { ...(argument ? valuesOf(argument) : nothing), ...rest };
}

const nothing = { words: [], kind: undefined };

/** Where the words lead: the verb, its arguments so far, and an option that lacks its value. */
function walk(
  program: Command,
  before: readonly string[],
): { command: Command; position: number; open: Option | undefined } {
  let command = program;
  let position = 0;
  let open: Option | undefined;
  for (const word of before) {
    if (open) {
      open = undefined;
    } else if (word.startsWith('-')) {
      const option = findOption(command, word);
      if (option && takesValue(option)) open = option;
    } else {
      const below = command.commands.find((each) => each.name() === word || each.aliases().includes(word));
      if (below) command = below;
      else position++;
    }
  }
  return { command, position, open };
}

const takesValue = ({ required, optional }: Option): boolean => required || optional;

/** Also finds hidden options, such as the former name of a flag. */
function findOption(command: Command, flag: string): Option | undefined {
  const own = command.options.find(({ long, short }) => long === flag || short === flag);
  return own ?? (command.parent ? findOption(command.parent, flag) : undefined);
}

function optionsOf(command: Command): Option[] {
  const own = command.createHelp().visibleOptions(command);
  const above = command.parent ? optionsOf(command.parent) : [];
  return [...own, ...above.filter(({ long }) => own.every((option) => option.long !== long))];
}

const ofOption = ({ long, short, description }: Option): Candidate => ({
  value: long ?? short ?? '',
  description,
});

function subcommandsOf(command: Command): Candidate[] {
  const visible = command.createHelp().visibleCommands(command);
  return visible.map((each) => ({ value: each.name(), description: each.description() }));
}

function valuesOf(place: Option | Argument): { words: readonly Candidate[]; kind: Kind | undefined } {
  const name = 'flags' in place ? (/[<[]([^>\]]+)[>\]]/.exec(place.flags)?.[1] ?? '') : place.name();
  const words = (place.argChoices ?? []).map((value) => ({ value, description: '' }));
  return { words, kind: kinds[name] };
}

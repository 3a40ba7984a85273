import { type Argument, Command, type Option } from 'commander';
import { clusterMethods } from '../../rpc/proto.ts';
import { findDeployedApp, listApps } from '../names/resolve.ts';
import { print, sanitizeLine } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';

// The user is waiting at the prompt, so names that arrive later are useless.
const LOOKUP_TIMEOUT_MS = 2_000;

/**
 * `covey complete -- WORD…`, which the shell scripts call with the words between `covey` and the
 * cursor. The last word is unfinished. Prints a `VALUE<tab>DESCRIPTION` line for each candidate, or
 * `:files` or `:folders` if the shell should complete a path. The shell adds no space after a value
 * that ends with ":".
 */
export function completeCommand(): Command {
  return new Command('complete')
    .description('print the completions for a partial command line')
    .argument('[words...]')
    .action(async (words: string[], _: object, command: Command) => {
      const program = command.parent ?? command;
      const before = words.slice(0, -1);
      const { words: fixed, kind, app, typed, prefix } = findCompletions(program, before, words.at(-1) ?? '');
      if (kind === 'files' || kind === 'folders') return print(`:${kind}`);
      if (kind === 'copy-paths') print(':files');
      const query = kind && ({ kind: kind === 'copy-paths' ? 'app-prefixes' : kind, app } as const);
      const names = query ? await fetchNames(query, command, before) : [];
      for (const { value, description } of [...fixed, ...names]) {
        if (value.startsWith(typed)) print(`${prefix}${value}\t${description}`);
      }
    });
}

/** Requests names from the peer that the preceding words select, or from the default peer. */
async function fetchNames(query: NameQuery, command: Command, before: string[]): Promise<Candidate[]> {
  try {
    command.parent?.parseOptions(before);
    const timeoutSignal = AbortSignal.timeout(LOOKUP_TIMEOUT_MS);
    const names = await withPeer(command, (session) => listNames(query, session), { timeoutSignal });
    return names.map(({ value, description }) => ({
      value: sanitizeLine(value),
      description: sanitizeLine(description),
    }));
  } catch {
    return []; // completion has no way to show an error
  }
}

/**
 * Candidates that are not fixed: names from a peer, or paths from the shell. `copy-paths` is a
 * local path or the start of `APP:SERVICE:/PATH`.
 */
type Kind = NameQuery['kind'] | 'files' | 'folders' | 'copy-paths';

interface Completions {
  readonly words: readonly Candidate[];
  readonly kind: Kind | undefined;
  /** The typed name of the app whose services or sites are the candidates. */
  readonly app?: string | undefined;
  /** The part of the word that is already typed. For `--master=no`, it is `no`. */
  readonly typed: string;
  /** The text to put before each candidate. For `--master=no`, it is `--master=`. */
  readonly prefix: string;
}

/** The kind of each argument or option value, by its placeholder in the help. */
const kinds: Readonly<Record<string, Kind>> = {
  app: 'apps',
  source: 'apps',
  target: 'apps',
  node: 'nodes',
  service: 'services',
  'service:port': 'service-prefixes',
  site: 'sites',
  'source-path': 'copy-paths',
  'destination-path': 'copy-paths',
  file: 'files',
  dir: 'folders',
};

/** Returns the completions for the word at the cursor, given the words before it. */
export function findCompletions(program: Command, before: readonly string[], current: string): Completions {
  const { command, operands, pendingOption } = parseWords(
    program,
    before[0] === 'help' ? before.slice(1) : before,
  );
  const app = operands[command.registeredArguments.findIndex((each) => each.name() === 'app')];
  if (pendingOption) return { ...valuesOf(pendingOption), app, typed: current, prefix: '' };
  const [, flag, value] = /^(--[^=]+)=(.*)$/.exec(current) ?? [];
  if (flag !== undefined && value !== undefined) {
    const option = findOption(command, flag);
    const { words, kind } = option && takesValue(option) ? valuesOf(option) : noValues;
    // Paths are left to the shell, and shells differ in how they complete them after a "=".
    const names = kind === 'files' || kind === 'folders' ? undefined : kind;
    return { words, kind: names, app, typed: value, prefix: `${flag}=` };
  }
  const rest = { typed: current, prefix: '' };
  if (current.startsWith('-'))
    return { words: optionsOf(command).map(optionCandidate), kind: undefined, ...rest };
  if (command.commands.length > 0) return { words: subcommandsOf(command), kind: undefined, ...rest };
  const parameters = command.registeredArguments;
  const last = parameters.at(-1);
  const argument = parameters[operands.length] ?? (last?.variadic ? last : undefined);
  const values = argument ? valuesOf(argument) : noValues;
  return values.kind === 'copy-paths' ? copyPathCompletions(current) : { ...values, app, ...rest };
}

/** Completes a local path, or the app and then the service of `APP:SERVICE:/PATH`. */
function copyPathCompletions(current: string): Completions {
  const [, app, service] = /^([^./:][^/:]*):(.*)$/.exec(current) ?? [];
  if (app === undefined || service === undefined)
    return { words: [], kind: /^[.~]|\//.test(current) ? 'files' : 'copy-paths', typed: current, prefix: '' };
  const kind = /[/:]/.test(service) ? undefined : 'service-prefixes';
  return { words: [], kind, app, typed: service, prefix: `${app}:` };
}

const noValues = { words: [], kind: undefined };

/**
 * Returns the command that the words select, its arguments so far, and the option that still needs
 * a value, if any.
 */
function parseWords(
  program: Command,
  before: readonly string[],
): { command: Command; operands: string[]; pendingOption: Option | undefined } {
  let command = program;
  const operands: string[] = [];
  let pendingOption: Option | undefined;
  for (const word of before) {
    if (pendingOption) {
      pendingOption = undefined;
    } else if (word.startsWith('-')) {
      const option = findOption(command, word);
      if (option && takesValue(option)) pendingOption = option;
    } else {
      const subcommand = command.commands.find((each) => each.name() === word);
      if (subcommand) command = subcommand;
      else operands.push(word);
    }
  }
  return { command, operands, pendingOption };
}

const takesValue = ({ required, optional }: Option): boolean => required || optional;

function findOption(command: Command, flag: string): Option | undefined {
  const own = command.options.find(({ long, short }) => long === flag || short === flag);
  return own ?? (command.parent ? findOption(command.parent, flag) : undefined);
}

function optionsOf(command: Command): Option[] {
  const own = command.createHelp().visibleOptions(command);
  const inherited = command.parent ? optionsOf(command.parent) : [];
  return [...own, ...inherited.filter(({ long }) => own.every((option) => option.long !== long))];
}

const optionCandidate = ({ long, short, description }: Option): Candidate => ({
  value: long ?? short ?? '',
  description,
});

function subcommandsOf(command: Command): Candidate[] {
  const visible = command.createHelp().visibleCommands(command);
  return visible.map((each) => ({ value: each.name(), description: each.description() }));
}

function valuesOf(parameter: Option | Argument): { words: readonly Candidate[]; kind: Kind | undefined } {
  const name =
    'flags' in parameter ? (/[<[]([^>\]]+)[>\]]/.exec(parameter.flags)?.[1] ?? '') : parameter.name();
  const words = (parameter.argChoices ?? []).map((value) => ({ value, description: '' }));
  return { words, kind: kinds[name] };
}

interface Candidate {
  readonly value: string;
  readonly description: string;
}

/** Names that a peer provides. A prefix is a name followed by ":". */
interface NameQuery {
  readonly kind: 'nodes' | 'apps' | 'app-prefixes' | 'services' | 'service-prefixes' | 'sites';
  /** The typed name of the app whose services or sites are requested. */
  readonly app: string | undefined;
}

export async function listNames({ kind, app }: NameQuery, session: CliSession): Promise<Candidate[]> {
  const suffix = kind === 'app-prefixes' || kind === 'service-prefixes' ? ':' : '';
  if (kind === 'nodes') {
    const { nodes } = await session.connection.call(clusterMethods.Nodes, {}, { signal: session.signal });
    return nodes.map(({ name, state }) => ({ value: name, description: state }));
  }
  if (kind === 'apps' || kind === 'app-prefixes') {
    const apps = await listApps(session);
    return apps.map(({ name, master }) => ({ value: `${name}${suffix}`, description: `on ${master}` }));
  }
  if (app === undefined) return [];
  const { services, urls } = await findDeployedApp(app, session, 'any');
  const values = kind === 'sites' ? urls.map((url) => url.replace(/^https?:\/\//, '')) : services;
  return [...new Set(values)].map((value) => ({ value: `${value}${suffix}`, description: '' }));
}

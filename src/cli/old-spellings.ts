// Translates the released spellings of commands and flags, which keep working but are never shown.
// A "line" is the arguments of `covey` without the global options.
import { subcommandNames } from './commands.ts';

/**
 * The old and the current start of each changed line. The first match applies. An old flag may be
 * anywhere in the line.
 */
export const OLD_COMMANDS: readonly (readonly [old: string, current: string])[] = [
  ['apps', 'app list'],
  ['history', 'app history'],
  ['releases', 'app releases'],
  ['import', 'app import'],
  ['adopt', 'app adopt'],
  ['source', 'app source'],
  ['follow --off', 'app follow off'],
  ['follow', 'app follow on'],
  ['preview', 'app preview'],
  ['try', 'app preview'],
  ['outdated', 'app outdated'],
  ['update', 'app update'],
  ['maintenance', 'app maintenance'],
  ['migrate', 'app migrate'],
  ['rename', 'app rename'],
  ['destroy', 'app destroy'],
  ['deploy', 'app deploy'],
  ['push', 'app push'],
  ['certificates', 'domain certificates'],
  ['env unset', 'env remove'],
  ['volumes', 'volume list'],
  ['files', 'volume files'],
  ['clone', 'volume clone'],
  ['snapshots', 'snapshot list'],
  ['restore --from-backup', 'backup restore'],
  ['restore', 'snapshot restore'],
  ['backups', 'backup list'],
  ['verify', 'backup verify'],
  ['prove', 'backup verify'],
  ['backup-store', 'backup store'],
  ['config get', 'cluster config show'],
  ['config unset', 'cluster config remove'],
  ['config', 'cluster config'],
  ['dns off', 'cluster dns remove'],
  ['dns', 'cluster dns'],
  ['floating-ip off', 'cluster floating-ip remove'],
  ['floating-ip', 'cluster floating-ip'],
  ['ca', 'cluster ca'],
  ['records', 'cluster records'],
  ['watch', 'cluster watch'],
  ['nodes', 'node list'],
  ['cluster add', 'node add'],
  ['doctor', 'node doctor'],
  ['drain', 'node drain'],
  ['cordon', 'node cordon'],
  ['uncordon', 'node uncordon'],
  ['leave', 'node leave'],
  ['remove', 'node remove'],
  ['token', 'user token'],
  ['whoami', 'user whoami'],
  ['health', 'debug health'],
  ['render', 'debug render'],
  ['event', 'debug event'],
  ['drill', 'debug drill'],
  ['test-notification', 'debug test-notification'],
];

/** The old and the current name of each renamed flag, and the commands that accept both. */
export const OLD_FLAGS: readonly (readonly [old: string, current: string, commands: readonly string[]])[] = [
  ['--slave', '--replica', ['up', 'move', 'app import', 'app deploy', 'app push']],
  ['--no-slave', '--no-replica', ['up', 'move', 'app import']],
  ['--dry-run', '--plan', ['cluster init', 'node add', 'cluster upgrade']],
  ['--try', '--preview', ['app follow']],
  ['--prove', '--verify', ['backup store']],
  ['--longest', '--timeout', ['debug drill']],
];

/** The nouns that took an app as their first operand: the subcommand for that, and their flags. */
export const OLD_APP_COMMANDS: ReadonlyMap<string, { subcommand: string; flags: readonly string[] }> =
  new Map([
    ['app', { subcommand: 'show', flags: [] }],
    ['snapshot', { subcommand: 'create', flags: ['--volume', '--stop', '--wait', '--plan'] }],
    ['backup', { subcommand: 'create', flags: ['--wait'] }],
    ['failover', { subcommand: 'show', flags: ['--wait'] }],
  ]);

const NOUNS_WITH_OLD_SUBCOMMANDS = ['config', 'env', 'dns', 'floating-ip', 'cluster'];

/** The flags of `failover APP on|off`. */
const FAILOVER_FLAGS = ['--after', '--max-age', '--rebuild', '--no-rebuild', '--plan', '--wait'];

/** The flags of those nouns whose value must not be mistaken for an operand. */
const FLAGS_WITH_VALUE = ['--volume', '--after', '--max-age'];

export interface Translation {
  /** The line in the current spelling. */
  readonly line: readonly string[];
  /** Set if the subcommand `word` may also be an app: `line` then has the old meaning. */
  readonly ifApp?: { readonly word: string; readonly line: readonly string[] };
}

/** Returns a line in the current spelling. A line that already has it is returned unchanged. */
export function translateLine(line: readonly string[]): Translation {
  const [noun = '', ...rest] = line;
  const old = OLD_APP_COMMANDS.get(noun);
  const [word, topic] = rest;
  if (word === 'help' && topic !== undefined && NOUNS_WITH_OLD_SUBCOMMANDS.includes(noun))
    return { line: replaceOldCommand([noun, topic, '--help']) };
  if (old === undefined) return { line: replaceOldCommand(line) };
  const { operands, flags } = splitArguments(rest);
  const [first, second] = operands;
  const without = ({ at }: Operand): string[] => rest.filter((_, index) => index !== at);
  const isSwitch = noun === 'failover' && (second?.word === 'on' || second?.word === 'off');
  const oldMeaning = isSwitch ? [noun, second.word, ...without(second)] : [noun, old.subcommand, ...rest];
  if (first === undefined)
    return {
      line: flags.length === 0 || flags.includes('--help') || flags.includes('-h') ? line : oldMeaning,
    };
  const current = replaceOldCommand([noun, first.word, ...without(first)]);
  if (![...subcommandNames(noun), 'help'].includes(current[1] ?? '')) return { line: oldMeaning };
  const oldFlags = isSwitch ? FAILOVER_FLAGS : old.flags;
  const hasOldForm = operands.length === (isSwitch ? 2 : 1) && flags.every((flag) => oldFlags.includes(flag));
  return hasOldForm ? { line: current, ifApp: { word: first.word, line: oldMeaning } } : { line: current };
}

function replaceOldCommand(line: readonly string[]): readonly string[] {
  const { flags } = splitArguments(line);
  for (const [old, current] of OLD_COMMANDS) {
    const [start = '', flag] = old.split(/ (?=--)/);
    const words = start.split(' ');
    if (words.every((word, at) => line[at] === word) && (flag === undefined || flags.includes(flag)))
      return [...current.split(' '), ...line.slice(words.length).filter((word) => word !== flag)];
  }
  return line;
}

interface Operand {
  readonly word: string;
  readonly at: number;
}

function splitArguments(args: readonly string[]): { operands: Operand[]; flags: string[] } {
  const dashes = args.includes('--') ? args.indexOf('--') : args.length;
  const operands: Operand[] = [];
  const flags: string[] = [];
  for (const [at, word] of args.entries()) {
    if (at === dashes || (at < dashes && FLAGS_WITH_VALUE.includes(args[at - 1] ?? ''))) continue;
    if (at > dashes || !/^-./.test(word)) operands.push({ word, at });
    // Only a flag with a value may be written as `--flag=value`.
    else flags.push(FLAGS_WITH_VALUE.find((flag) => word.startsWith(`${flag}=`)) ?? word);
  }
  return { operands, flags };
}

// Passes every command that a message quotes through a shell and through the CLI's parser.
// The lab tests in `test/full/up` run the suggestions of common situations against a cluster.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Command, CommanderError } from 'commander';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { root } from '../../../docs/generate/root.ts';
import { loadProgram } from '../../../src/cli/program.ts';
import { shellQuote } from '../../../src/lib/shell-quote.ts';
import { findQuotedCommands, findShellTexts, type QuotedCommand, VALUE } from './quoted-commands.ts';

const quoted = findQuotedCommands();
const suggestions = quoted.filter(({ isSuggestion }) => isSuggestion);
const describe = ({ location, text }: QuotedCommand, fault = '') => `${location}: \`${text}\` ${fault}`;

/** Returns the arguments that a shell passes to covey for each command. */
async function argumentsInShell(commands: readonly QuotedCommand[]): Promise<string[][]> {
  // The shell runs no program: its PATH is empty, and redirections and pipes are removed.
  const lines = commands.map(({ text }) => text.replace(/^.* \| (?=covey )| [<>|] .*$/g, ''));
  const input = [`PATH=; covey() { printf '%s\\037' "$@"; echo; }`, ...lines].join('\n');
  const { stdout, stderr } = await execa('sh', { input });
  expect(stderr).toBe('');
  const results = stdout.split('\n').map((line) => line.split('\u001f').slice(0, -1));
  expect(results).toHaveLength(commands.length);
  return results;
}

function disarm(command: Command): void {
  command.configureOutput({ writeOut: () => undefined, writeErr: () => undefined });
  // A command that only groups others has no action, and must still reject an unknown subcommand.
  if (Reflect.get(command, '_actionHandler')) command.action(() => undefined);
  for (const subcommand of command.commands) disarm(subcommand);
}

/** Returns the parser's error for each command, or undefined if it accepts the command. */
async function parseAll(commands: readonly QuotedCommand[]): Promise<(CommanderError | undefined)[]> {
  const program = await loadProgram();
  disarm(program);
  return (await argumentsInShell(commands)).map((args) => {
    try {
      program.parse(args, { from: 'user' });
    } catch (thrown) {
      if (!(thrown instanceof CommanderError)) throw thrown;
      // The parser cannot judge a placeholder or an inserted value.
      const isUnknown = /'(value|[A-Z]+)'/.test(thrown.message);
      const hasInsertedFlags = thrown.code === 'commander.excessArguments' && args.at(-1) === VALUE;
      if (thrown.exitCode !== 0 && !isUnknown && !hasInsertedFlags) return thrown;
    }
    return undefined;
  });
}

test('the search finds suggestions in the peer, the CLI and the web UI', () => {
  for (const directory of ['src/handlers/', 'src/cli/', 'web/'])
    expect(suggestions.some(({ location }) => location.startsWith(directory))).toBe(true);
});

test('every suggested command has all the arguments that it requires', async () => {
  const errors = await parseAll(suggestions);
  expect(suggestions.flatMap((each, at) => (errors[at] ? describe(each, errors[at].message) : []))).toEqual(
    [],
  );
});

test('every quoted command and flag exists', async () => {
  const errors = await parseAll(quoted);
  const unknown = quoted.filter((_, at) => errors[at]?.code.startsWith('commander.unknown'));
  expect(unknown.map((each) => describe(each))).toEqual([]);
});

test('no suggestion is abbreviated with an ellipsis', () => {
  expect(suggestions.filter(({ text }) => /…|\.\.\./.test(text)).map((each) => describe(each))).toEqual([]);
});

/** Values with these names are validated names and IDs, or literals, which a shell leaves unchanged. */
const PLAIN_VALUE =
  /(^|\.)(app|name|node|master|slave|to|from|of|owner|user|id|key|zone|cluster|snapshot|volume|command|kind|operation|tenant|service|base|opposite|source|theirs|saved|port|published|container|[A-Z_]+)$|^\w+\[0\]$|^ownerOf\(/;

/** These values are flags or lists of validated names, which the shell is meant to split. */
const SEVERAL_WORDS = /^(san|branch|flag|words|line|\w+Flags?)$|\.join\(' '\)$|^namesOf\(/;

/** These values are port numbers, or the names of containers, volumes, variables, apps and nodes. */
const PLAIN_IN_FILE: Readonly<Record<string, RegExp>> = {
  'src/app/settings/routes/labels/findings.ts': /^Number\.parseInt/,
  'src/app/settings/routes/ports.ts': /^(start|hostPortOf\(port\))$/,
  'src/app/settings/routes/sites.ts': /^target$|'SERVICE'$/,
  'src/app/tenant/sites.ts': /^fault\.needle$/,
  'src/cli/catalog/template-text.ts': /^variable$/,
  'src/engine/actions/clear.ts': /^names$/,
  'src/engine/claims/split-hosts.ts': /^other$/,
  'src/engine/planner/cutover.ts': /^writer$/,
  'src/engine/planner/driver-change.ts': /^full$/,
  'src/engine/planner/warnings.ts': /former$/,
  'src/handlers/apps/deploy/adoption.ts': /^first$/,
  'src/handlers/doctor/checks/proxies.ts': /^containers\[|Container$/,
  'src/peer/proxies/proxies.ts': /Container$/,
  'src/workflows/drill-run.ts': /^slave &&/,
};

/** Unless it is quoted, a shell splits this value, expands it in three ways, and removes its quotes. */
const AWKWARD_VALUE = `~/my  notes/$HOME/*/'a'/"b"`;

const isPlain = (value: string, location: string): boolean =>
  !value.includes('shellQuote') &&
  [PLAIN_VALUE, SEVERAL_WORDS, PLAIN_IN_FILE[location.replace(/:.*/, '')]].some((form) => form?.test(value));

const shellTexts = findShellTexts((await loadProgram()).commands.map((command) => command.name()));

/** Returns the words that a shell makes of each text. `insert` replaces the values that can be anything. */
async function wordsInShell(shell: string, insert: (value: string) => string): Promise<string[]> {
  const lines = shellTexts.map(({ location, literals, values }) => {
    // The shell runs no program: each text becomes the arguments of printf, without its operators.
    const raw = literals.map((text) => text.replace(/[<>|&;()]/g, ' '));
    const text = String.raw(
      { raw },
      ...values.map((value) => (isPlain(value, location) ? VALUE : insert(value))),
    );
    return `command eval ${shellQuote(`printf '[%s]' ${text}`)} 2>&1; echo`;
  });
  const { stdout } = await execa(shell, { input: ['PATH=', ...lines].join('\n') });
  const results = stdout.split('\n').filter((line) => line !== '');
  expect(results.filter((line) => !line.startsWith('['))).toEqual([]);
  expect(results).toHaveLength(shellTexts.length);
  return results;
}

test('the search finds flags, the commands of other programs, and commands without backticks', () => {
  expect(shellTexts.map(({ text }) => text)).toEqual(
    expect.arrayContaining(['--host-path value', 'chmod 600 value', 'covey app deploy value value']),
  );
});

test.each(['sh', 'bash'])('%s passes on every value in a command or a flag unchanged', async (shell) => {
  const intended = await wordsInShell(shell, () => 'INSERTED');
  const pasted = await wordsInShell(shell, (value) =>
    value.includes('shellQuote') ? shellQuote(AWKWARD_VALUE) : AWKWARD_VALUE,
  );
  const changed = shellTexts.filter(
    (_, at) => pasted[at] !== intended[at]?.replaceAll('INSERTED', () => AWKWARD_VALUE),
  );
  expect(changed.map((each) => describe(each, each.values.join(', ')))).toEqual([]);
});

test('the cluster never suggests a `covey up` with flags that could deploy another directory', () => {
  const fromCluster = suggestions.filter(({ location }) =>
    /^src\/(handlers|placement|engine|cluster)\//.test(location),
  );
  const unnamed = fromCluster.filter(
    ({ text }) => text.startsWith('covey up --') && !text.includes('--name'),
  );
  expect(unnamed.map((each) => describe(each))).toEqual([]);
});

test('a suggested `covey move` keeps the running commit', () => {
  const moves = suggestions.filter(({ text }) => text.startsWith(`covey move ${VALUE}`));
  const deploying = moves.filter(({ text }) => !/--same-commit|--from-replica|--(no-)?replica/.test(text));
  expect(deploying.map((each) => describe(each))).toEqual([]);
});

test('no message suggests `consul kv` directly, because a node has Consul only in a container', () => {
  const files = globSync('src/**/*.ts', { cwd: root, exclude: ['src/generated'] });
  expect(
    files.filter((file) => /`consul kv (delete|get|put) /.test(readFileSync(join(root, file), 'utf8'))),
  ).toEqual([]);
});

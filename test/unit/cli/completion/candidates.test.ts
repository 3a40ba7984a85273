import { describe, expect, test } from 'vitest';
import { commandNames } from '../../../../src/cli/commands.ts';
import { findCompletions } from '../../../../src/cli/completion/complete.ts';
import { loadProgram } from '../../../../src/cli/program.ts';

const program = await loadProgram();

/** Returns the completions for the unfinished last word of a line. */
function completionsFor(line: string) {
  const words = line.split(' ').slice(1);
  const { words: fixed, ...rest } = findCompletions(program, words.slice(0, -1), words.at(-1) ?? '');
  return { fixed: fixed.map(({ value }) => value), ...rest };
}

test('completes commands and subcommands', () => {
  expect(completionsFor('covey ').fixed).toEqual(commandNames);
  expect(completionsFor('covey --json --peer node2 ').fixed).toEqual(commandNames);
  expect(completionsFor('covey help ').fixed).toEqual(commandNames);
  expect(completionsFor('covey cluster ca ').fixed).toEqual(['init', 'issue', 'bundle', 'renew', 'root']);
});

test('completes the options of the command and the global options', () => {
  const { fixed, typed, prefix } = completionsFor('covey cluster ca init --');
  expect([typed, prefix]).toEqual(['--', '']);
  expect(fixed).toEqual(expect.arrayContaining(['--dir', '--force', '--help', '--peer', '--json']));
  expect(fixed).not.toContain('--master');
  expect(new Set(fixed).size).toBe(fixed.length);
});

describe('argument and option values', () => {
  test.each([
    ['covey app deploy repo main --master ', 'nodes'],
    ['covey app deploy repo main --master no', 'nodes'],
    ['covey app maintenance on ', 'apps'],
    ['covey --peer x:1 app maintenance on ', 'apps'],
    ['covey app migrate --no-update p ', 'apps'],
    ['covey debug render --app ', 'apps'],
    ['covey app preview ', 'apps'],
    ['covey app --peer x:1 follow on ', 'apps'],
    ['covey failover on ', 'apps'],
    ['covey move shop --replica ', 'nodes'],
    ['covey backup restore ', 'apps'],
    ['covey snapshot create shop --volume ', undefined],
    ['covey app preview ', 'apps'],
    ['covey backup verify ', 'apps'],
    ['covey app follow on --preview 7d ', 'apps'],
    ['covey node doctor ', 'nodes'],
    ['covey check ', 'folders'],
    ['covey app list --tls-dir ', 'folders'],
    ['covey app list --ca /etc/', 'files'],
    ...['stop', 'start', 'restart', 'run', 'port-forward', 'app rename', 'app source', 'domain protect'].map(
      (command) => [`covey ${command} `, 'apps'],
    ),
    ['covey logs --previous ', 'apps'],
    ['covey cp sh', 'copy-paths'],
    ['covey cp shop:/a ./', 'files'],
    ['covey app rename shop ', undefined],
    ['covey app import ', undefined],
    ['covey app deploy ', undefined],
    ['covey volume clone shop --volume ', undefined],
    ['covey app maintenance on shop ', undefined],
    ['covey app deploy --nonsense ', undefined],
  ])('selects the kind of candidates for "%s"', (line, kind) => {
    expect(completionsFor(line)).toMatchObject({ kind, fixed: [], prefix: '' });
  });

  test.each([
    ['covey stop shop ', 'services'],
    ['covey restart --wait shop web ', 'services'],
    ['covey run shop ', 'services'],
    ['covey port-forward shop ', 'service-prefixes'],
    ['covey cp ./theme shop:w', 'service-prefixes'],
    ['covey domain protect shop ', 'sites'],
    ['covey cp shop:web:/', undefined],
  ])('selects the candidates of the typed app for "%s"', (line, kind) => {
    expect(completionsFor(line)).toMatchObject({ kind, app: 'shop' });
  });

  test.each([
    ['covey app maintenance ', ['on', 'off']],
    ['covey cluster ca issue alice --role ', ['peer', 'operator']],
    ['covey completion ', ['bash', 'zsh', 'fish']],
  ])('offers the fixed choices for "%s"', (line, fixed) => {
    expect(completionsFor(line).fixed).toEqual(fixed);
  });

  test('completes values after "=", except paths, which shells handle differently there', () => {
    expect(completionsFor('covey app deploy --master=no')).toEqual({
      fixed: [],
      kind: 'nodes',
      typed: 'no',
      prefix: '--master=',
    });
    expect(completionsFor('covey cluster ca issue x --role=').fixed).toEqual(['peer', 'operator']);
    expect(completionsFor('covey app list --ca=/etc')).toMatchObject({ kind: undefined, fixed: [] });
    expect(completionsFor('covey app list --json=')).toMatchObject({ kind: undefined, fixed: [] });
  });
});

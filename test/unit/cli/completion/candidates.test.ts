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
  expect(completionsFor('covey ca ').fixed).toEqual(['init', 'issue', 'bundle', 'renew', 'root']);
});

test('completes the options of the command and the global options', () => {
  const { fixed, typed, prefix } = completionsFor('covey ca init --');
  expect([typed, prefix]).toEqual(['--', '']);
  expect(fixed).toEqual(expect.arrayContaining(['--dir', '--force', '--help', '--peer', '--json']));
  expect(fixed).not.toContain('--master');
  expect(new Set(fixed).size).toBe(fixed.length);
});

describe('argument and option values', () => {
  test.each([
    ['covey deploy repo main --master ', 'nodes'],
    ['covey deploy repo main --master no', 'nodes'],
    ['covey deploy --slave ', 'nodes'],
    ['covey maintenance on ', 'apps'],
    ['covey --peer x:1 maintenance on ', 'apps'],
    ['covey migrate --no-update p ', 'apps'],
    ['covey render --app ', 'apps'],
    ['covey app preview ', 'apps'],
    ['covey app --peer x:1 follow on ', 'apps'],
    ['covey failover on ', 'apps'],
    ['covey move shop --replica ', 'nodes'],
    ['covey restore --from-backup ', 'apps'],
    ['covey snapshot shop --volume ', undefined],
    ['covey try ', 'apps'],
    ['covey prove ', 'apps'],
    ['covey follow --try 7d ', 'apps'],
    ['covey doctor ', 'nodes'],
    ['covey check ', 'folders'],
    ['covey apps --tls-dir ', 'folders'],
    ['covey apps --ca /etc/', 'files'],
    ...['stop', 'start', 'restart', 'run', 'port-forward', 'rename', 'source', 'domain protect'].map(
      (command) => [`covey ${command} `, 'apps'],
    ),
    ['covey logs --previous ', 'apps'],
    ['covey cp sh', 'copy-paths'],
    ['covey cp shop:/a ./', 'files'],
    ['covey rename shop ', undefined],
    ['covey import ', undefined],
    ['covey deploy ', undefined],
    ['covey clone shop --volume ', undefined],
    ['covey maintenance on shop ', undefined],
    ['covey deploy --nonsense ', undefined],
  ])('selects the kind of candidates for "%s"', (line, kind) => {
    expect(completionsFor(line)).toMatchObject({ kind, fixed: [], prefix: '' });
  });

  test.each([
    ['covey stop shop ', 'services'],
    ['covey restart --wait shop web ', 'services'],
    ['covey run shop ', 'services'],
    ['covey exec shop --service ', 'services'],
    ['covey logs shop --previous --service=', 'services'],
    ['covey port-forward shop ', 'service-prefixes'],
    ['covey cp ./theme shop:w', 'service-prefixes'],
    ['covey domain protect shop ', 'sites'],
    ['covey cp shop:web:/', undefined],
  ])('selects the candidates of the typed app for "%s"', (line, kind) => {
    expect(completionsFor(line)).toMatchObject({ kind, app: 'shop' });
  });

  test.each([
    ['covey maintenance ', ['on', 'off']],
    ['covey ca issue alice --role ', ['peer', 'operator']],
    ['covey completion ', ['bash', 'zsh', 'fish']],
  ])('offers the fixed choices for "%s"', (line, fixed) => {
    expect(completionsFor(line).fixed).toEqual(fixed);
  });

  test('completes values after "=", except paths, which shells handle differently there', () => {
    expect(completionsFor('covey deploy --master=no')).toEqual({
      fixed: [],
      kind: 'nodes',
      typed: 'no',
      prefix: '--master=',
    });
    expect(completionsFor('covey ca issue x --role=').fixed).toEqual(['peer', 'operator']);
    expect(completionsFor('covey apps --ca=/etc')).toMatchObject({ kind: undefined, fixed: [] });
    expect(completionsFor('covey apps --json=')).toMatchObject({ kind: undefined, fixed: [] });
  });
});

test('offers only the current spellings', () => {
  expect(completionsFor('covey snapshot ').fixed).toEqual(['create', 'list', 'restore', 'remove']);
  const { fixed } = completionsFor('covey deploy --');
  expect(fixed).toContain('--replica');
  expect(fixed).not.toContain('--slave');
});

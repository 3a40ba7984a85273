import { readFileSync } from 'node:fs';
import { Option } from 'commander';
import { describe, expect, test } from 'vitest';
import { translateLine } from '../../../src/cli/old-spellings.ts';
import { parseLine } from './parse-line.ts';

/**
 * The commands of docs/reference/cli.md in version 0.3.0, as `USAGE => CURRENT COMMAND`, each
 * followed by its indented flags. Never remove a line.
 */
const released = readFileSync(new URL('released-commands.txt', import.meta.url), 'utf8')
  .trim()
  .split(/\n(?! )/)
  .map((section) => {
    const [head = '', ...flags] = section.split('\n  ');
    const [usage = '', path = ''] = head.split(' => ');
    return { usage, path, flags };
  });

/** Valid values for the placeholders that do not accept any word. */
const VALUES: Readonly<Record<string, string>> = {
  '<state>': 'on',
  '<shell>': 'bash',
  '<role>': 'operator',
  '<kind>': 'acme',
  '<time>': '5s',
  '<size>': '1G',
  '<from-to>': '2000-2010',
  '<exception>': '8080/tcp',
  '<format>': 'ufw',
  '<directory>': '/srv',
  '<path>': '/srv',
  '--as <role>': 'tenant',
};

const fill = (text: string): string[] =>
  text
    .replace(/ \(required\)| \[[^ ]*\](?= |$)/g, '')
    .split(' ')
    .map((word) => (word.startsWith('<') ? (VALUES[text] ?? VALUES[word] ?? '1') : word));

/** The commands whose optional argument or flag now selects another command. */
const SPLIT: Readonly<Record<string, string>> = {
  'failover <app> [state]': 'failover on',
  'restore [app] --from-backup': 'backup restore',
};

/** The names under which the handlers read the flags that were renamed. */
const RENAMED: Readonly<Record<string, string>> = { dryRun: 'plan' };

describe.each(released)('covey $usage of version 0.3.0', ({ usage, path, flags }) => {
  const required = flags.filter((flag) => flag.endsWith('(required)')).flatMap(fill);
  const line = [
    ...fill(usage.replace('[app]', '<app>').replace('[action] [app...]', '')).filter(Boolean),
    ...required,
  ];

  test(`runs covey ${path}`, async () => {
    expect(await parseLine(line)).toMatchObject({ path });
  });

  test.each(flags)('passes %s to the handler', async (flag) => {
    const option = new Option(flag.replace(' (required)', ''));
    const [, ...value] = fill(option.flags.replace(/^-\w, /, ''));
    const state = usage.endsWith('[state]') ? ['on'] : [];
    for (const name of [option.short, option.long].filter((each) => each !== undefined)) {
      const parsed = await parseLine([...line, ...state, name, ...value]);
      expect(parsed.path).toBe(SPLIT[usage] ?? SPLIT[`${usage} ${name}`] ?? path);
      const key = RENAMED[option.attributeName()] ?? option.attributeName();
      if (name === '--off') expect(parsed.args).toEqual(['off', '1']);
      else if (name === '--from-backup') expect(parsed.options.fromBackup).toBe(true);
      else expect(parsed.typedOptions).toContain(key);
    }
  });
});

test.each([
  ['try shop cart', 'app preview', ['shop', 'cart'], {}],
  ['prove shop', 'backup verify', ['shop'], {}],
  ['follow --try 7d shop', 'app follow', ['on', 'shop'], { preview: '7d' }],
  ['backup-store --prove 7d', 'backup store', [], { verify: '7d' }],
  ['drill shop --longest 5s', 'debug drill', ['shop'], { timeout: { text: '5s', ms: 5_000 } }],
  ['backup-store off --yes', 'backup store', ['off'], { yes: true }],
  ['backup-store --every off', 'backup store', [], { every: 'off' }],
  ['backup --consul', 'backup create', [], { consul: true }],
  ['restore --all --from-backup', 'backup restore', [], { all: true, fromBackup: true }],
  ['snapshot --volume list shop', 'snapshot create', ['shop'], { volume: ['list'] }],
  ['snapshot --plan remove shop --all', 'snapshot remove', ['shop'], { plan: true, all: true }],
  ['failover --after=1m shop off', 'failover off', ['shop'], { after: '1m' }],
  ['failover shop --wait', 'failover show', ['shop'], { wait: true }],
  ['--json config --peer n1 get a', 'cluster config show', ['a'], {}],
  ['env unset shop -- -x', 'env remove', ['shop', '-x'], {}],
  ['-- app shop', 'app show', ['shop'], {}],
  ['exec shop -- covey --json apps', 'exec', ['shop', 'covey', '--json', 'apps'], {}],
  ['move shop --to n1 --slave n2 --replica n3', 'move', ['shop'], { to: 'n1', slave: 'n3' }],
  ['move shop --to n1 --replica n3 --no-slave', 'move', ['shop'], { to: 'n1', slave: false }],
  ['move shop --to n1 --no-replica --slave n2', 'move', ['shop'], { to: 'n1', slave: 'n2' }],
  ['move shop --to n1', 'move', ['shop'], { to: 'n1' }],
])('covey %s runs covey %s', async (line, path, args, options) => {
  const parsed = await parseLine(line.split(' '));
  expect(parsed).toMatchObject({ path, args, options });
  for (const key of ['slave', 'remove']) expect(key in parsed.options).toBe(key in options);
});

test.each([
  ['config help get', 'cluster config show --help'],
  ['cluster help add', 'node add --help'],
  ['env help set', 'env set --help'],
])('covey %s means covey %s', (line, meaning) => {
  expect(translateLine(line.split(' ')).line.join(' ')).toBe(meaning);
});

test('an invalid value for an old flag is a usage error that names the flag', async () => {
  await expect(parseLine(['drill', 'shop', '--longest', '2d'])).rejects.toThrow(
    "option '--longest <time>' argument '2d' is invalid",
  );
});

test.each([
  ['app list', 'app show list'],
  ['app help', 'app show help'],
  ['backup store --wait', 'backup create store --wait'],
  ['snapshot remove --volume=db', 'snapshot create remove --volume=db'],
  ['failover on off --after 1m', 'failover off on --after 1m'],
  ['failover test --wait', 'failover show test --wait'],
  ['app list --help', undefined],
  ['backup list list', undefined],
  ['backup store --every 1d', undefined],
  ['backup create --consul', undefined],
  ['failover on shop', undefined],
  ['volume list', undefined],
])('if its subcommand is also an app, covey %s means %s', (line, meaning) => {
  expect(translateLine(line.split(' ')).ifApp?.line.join(' ')).toBe(meaning);
});

import { Command } from 'commander';
import { parseSettingKey } from '../../config/cluster-keys.ts';
import type { ConfigReply__Output as ConfigReply } from '../../generated/covey/v1/ConfigReply.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { print, printAdvice, printJson, printVerbatim, sanitizeText } from '../output.ts';
import { withPeer } from '../session.ts';
import { formatSettingsChange, formatSettingsList, nodeStateLines, overrideLines } from './text.ts';
import { parseSettingArguments, readSettingInput, type SettingInputOptions } from './values.ts';

/** The peer may distribute an encryption key, and then waits for every node. */
const CALL_TIMEOUT_MS = 40_000;

const hasProblems = ({ nodes }: ConfigReply): boolean => nodes.some(({ state }) => state === 'failed');

const CONFIG_HELP = `
Settings apply on every node without a restart. A node's own covey.yml
overrides them.

Examples:
  covey cluster config set acme.email ops@example.com
  covey cluster config list --all`;

const SET_HELP = `
A key without a value reads it from standard input or from --file. Secrets must
be set this way: git.key, login.secret, registry.HOST and webhooks.NAME.
\`covey cluster config list --all\` lists the other keys.

Examples:
  covey cluster config set acme.email ops@example.com
  covey cluster config set baseDomain=apps.example.com edge.trusted=192.0.2.0/24
  covey cluster config set git.key --file deploy_key
  covey cluster config set registry.ghcr.io --user anna
  covey cluster config set webhooks.chat --file chat.yml`;

export function configCommand(): Command {
  return new Command('config')
    .description('show or change the settings of all nodes')
    .addHelpText('after', CONFIG_HELP)
    .addCommand(listCommand())
    .addCommand(showCommand())
    .addCommand(setCommand())
    .addCommand(removeCommand());
}

function listCommand(): Command {
  return new Command('list')
    .description('list the settings and the source of each value')
    .option('--all', 'include the settings that are not set')
    .addHelpText('after', '\nExamples:\n  covey cluster config list\n  covey cluster config list --all')
    .action(async ({ all = false }: { all?: boolean }, command: Command) => {
      const format = (reply: ConfigReply): string => formatSettingsList(reply, all);
      await callAndPrint(command, clusterMethods.Config, {}, format, {
        hasProblems,
        deadline: CALL_TIMEOUT_MS,
      });
    });
}

function showCommand(): Command {
  return new Command('show')
    .description("print the cluster's value of a setting, or the public part of a secret")
    .argument('<key>', 'setting to print')
    .addHelpText(
      'after',
      '\nExamples:\n  covey cluster config show acme.email\n  covey cluster config show git.key',
    )
    .action(async (name: string, _options: unknown, command: Command) => {
      const key = parseSettingKey(name);
      await withPeer(command, async ({ connection, signal, json }) => {
        const reply = await connection.call(clusterMethods.Config, {}, { signal, deadline: CALL_TIMEOUT_MS });
        const setting = reply.settings.find((each) => each.key === key);
        const notes = [...overrideLines(reply, [key]), ...nodeStateLines(reply)];
        if (!json) for (const note of notes) printAdvice(note);
        if (setting === undefined || (setting.source === 'default' && setting.value === ''))
          throw new CoveyError('not-found', `The cluster has no value for \`${key}\`.`, {
            hint: `Run \`covey cluster config set ${key}\` to set it.`,
          });
        if (json) printJson(setting);
        else printVerbatim(sanitizeText(setting.value) || '(secret)');
      });
    });
}

function setCommand(): Command {
  return new Command('set')
    .description('validate and store settings, and apply them on every node')
    .argument('<settings...>', 'KEY VALUE, KEY, or several KEY=VALUE')
    .option('--file <file>', 'read the value from this file')
    .option('--user <name>', 'log in to registry.HOST as this user; the value is then the password')
    .addHelpText('after', SET_HELP)
    .action(async (words: string[], options: SettingInputOptions, command: Command) => {
      const { values: set, inputKey } = parseSettingArguments(words, options);
      await withPeer(command, async ({ connection, signal, json }) => {
        if (inputKey !== undefined) set[inputKey] = await readSettingInput(inputKey, options, signal);
        const reply = await connection.call(
          clusterMethods.SetConfig,
          { set },
          { signal, deadline: CALL_TIMEOUT_MS },
        );
        if (json) printJson(reply);
        else print(formatSettingsChange(reply, 'Set', Object.keys(set)));
        if (hasProblems(reply)) process.exitCode = EXIT_PROBLEMS;
      });
    });
}

function removeCommand(): Command {
  return new Command('remove')
    .description('remove settings, so that their defaults apply')
    .argument('<keys...>', 'settings to remove')
    .addHelpText(
      'after',
      '\nExamples:\n  covey cluster config remove webhooks.chat\n  covey cluster config remove acme.ca acme.caRoot',
    )
    .action(async (names: string[], _options: unknown, command: Command) => {
      const unset = names.map(parseSettingKey);
      const format = (reply: ConfigReply): string => formatSettingsChange(reply, 'Unset', unset);
      await callAndPrint(command, clusterMethods.SetConfig, { unset }, format, {
        hasProblems,
        deadline: CALL_TIMEOUT_MS,
      });
    });
}

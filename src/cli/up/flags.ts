import { Command, InvalidArgumentError, Option } from 'commander';
import { APP_SETTINGS, type SettingKey } from '../../app/description/table.ts';
import { collectRepeatedOption, openOption, replicaOption } from '../options.ts';
import type { LabelFlags } from './proxy-labels.ts';

export interface PathFlags {
  data?: string[];
  hostPath?: string[];
  cache?: string[];
  releasePath?: string[];
}

export interface PortFlags {
  unpublish?: number[];
  publish?: number[];
}

export interface VariableFlags {
  env?: string[];
  envFile?: string[];
  generate?: string[];
}

export interface ProjectFlags {
  name?: string;
  path?: string;
  file?: string[];
  profile?: string[];
}

/** The flags that `covey up` and `covey check` share. */
export interface SettingsFlags extends PathFlags, PortFlags, VariableFlags, ProjectFlags, LabelFlags {
  domain?: string[];
  startFirst?: string[];
}

export const hasSettingsFlag = (flags: SettingsFlags): boolean =>
  addSettingsFlags(new Command()).options.some(
    (option) => Object(flags)[option.attributeName()] !== undefined,
  );

/** Returns the option of `covey up` for a setting. It is repeatable if its help says so. */
export function settingOption(key: SettingKey): Option {
  const [flags = '', help = ''] = APP_SETTINGS[key].flag ?? [];
  const option = new Option(flags, help);
  return help.endsWith('(repeatable)') ? option.argParser(collectRepeatedOption) : option;
}

const addSettingOptions = (command: Command, ...keys: SettingKey[]): Command =>
  keys.reduce((each, key) => each.addOption(settingOption(key)), command);

export const DOMAIN_SYNTAX = 'HOST[/PATH][=SERVICE:PORT]';

export function addSettingsFlags(command: Command): Command {
  command.option('--name <name>', "name the app (default: `x-covey.name`, or the directory's name)");
  return addSettingOptions(
    addRouteAndPathFlags(command),
    'path',
    'files',
    'profiles',
    'variables',
    'start-first',
  )
    .option('--env-file <file>', 'set the variables of this file (repeatable)', collectRepeatedOption)
    .option(
      '--generate <name>',
      'set a variable to a random value, unless it has one (repeatable)',
      collectRepeatedOption,
    );
}

/** Adds the flags that protect or open sites and ports, or ignore the proxy labels that covey cannot apply. */
export function addLabelFlags(command: Command): Command {
  return addSettingOptions(command, 'protect', 'ignore-labels')
    .option(
      '--protect-from <address>',
      'admit only this address, network or address list to the sites or ports of `--protect` (repeatable)',
      collectRepeatedOption,
    )
    .addOption(openOption());
}

/** Adds the flags for domains, ports and paths. */
export function addRouteAndPathFlags(command: Command): Command {
  return addSettingOptions(addLabelFlags(command), 'domains', 'data', 'cache', 'host-paths', 'release-paths')
    .addOption(settingOption('unpublish').argParser(collectPort))
    .option('--publish <port>', 'open this closed port on purpose (repeatable)', collectPort);
}

function collectPort(text: string, previous: number[] | undefined): number[] {
  const port = /^[1-9]\d{0,4}$/.test(text) ? Number(text) : 0;
  if (port === 0 || port > 65_535) throw new InvalidArgumentError('Specify a port from 1 to 65535.');
  return [...(previous ?? []), port];
}

/** Adds the flags that choose an app's nodes and its failover. */
export function addProtectionFlags(command: Command): Command {
  return addSettingOptions(command, 'master')
    .addOption(replicaOption('--replica <node>', settingOption('replica').description))
    .addOption(replicaOption('--no-replica', 'run the app without a replica'))
    .addOption(settingOption('failover'))
    .option(
      '--no-failover',
      'fail over only on request, so that the app also runs while its master is cut off',
    );
}

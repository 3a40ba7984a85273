import { type Command, InvalidArgumentError } from 'commander';
import { collectRepeatedOption, replicaOption } from '../options.ts';
import { addLabelFlags, type LabelFlags } from './proxy-labels.ts';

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

const SETTINGS_FLAGS = [
  'name',
  'domain',
  'protect',
  'protectFrom',
  'ignoreLabel',
  'open',
  'startFirst',
  'data',
  'hostPath',
  'cache',
  'releasePath',
  'unpublish',
  'publish',
  'path',
  'file',
  'profile',
  'env',
  'envFile',
  'generate',
] as const satisfies readonly (keyof SettingsFlags)[];

export const hasSettingsFlag = (flags: SettingsFlags): boolean =>
  SETTINGS_FLAGS.some((name) => flags[name] !== undefined);

export const DOMAIN_SYNTAX = 'HOST[/PATH][=SERVICE:PORT]';

export function addSettingsFlags(command: Command): Command {
  command.option('--name <name>', "name the app (default: `x-covey.name`, or the directory's name)");
  return addVariableFlags(addProjectFlags(addRouteAndPathFlags(command))).option(
    '--start-first <service>',
    'start a new container of this service before the old one stops; "" for none (repeatable)',
    collectRepeatedOption,
  );
}

/** Adds the flags for domains, ports and paths. */
export function addRouteAndPathFlags(command: Command): Command {
  const collect = collectRepeatedOption;
  return addLabelFlags(command)
    .option('--domain <domain>', `serve the app at ${DOMAIN_SYNTAX} (repeatable)`, collect)
    .option('--data <path>', 'store this mounted path in a replicated volume (repeatable)', collect)
    .option('--cache <path>', 'do not replicate or back up this volume or path (repeatable)', collect)
    .option('--host-path <path>', 'leave this mounted path on the node, unprotected (repeatable)', collect)
    .option('--release-path <path>', 'replace this mounted path with each deploy (repeatable)', collect)
    .option('--unpublish <port>', 'close this published port (repeatable)', collectPort)
    .option('--publish <port>', 'open this closed port on purpose (repeatable)', collectPort);
}

function addProjectFlags(command: Command): Command {
  return command
    .option(
      '--path <dir>',
      'use the compose project in this subdirectory of the source (default: that of the first `--file`)',
    )
    .option('-f, --file <file>', 'use this compose file (repeatable)', collectRepeatedOption)
    .option(
      '--profile <name>',
      'enable this compose profile; "" for none (repeatable)',
      collectRepeatedOption,
    );
}

function addVariableFlags(command: Command): Command {
  const collect = collectRepeatedOption;
  return command
    .option(
      '-e, --env <name[=value]>',
      "set NAME or SERVICE:NAME, by default to the shell's value (repeatable)",
      collect,
    )
    .option('--env-file <file>', 'set the variables of this file (repeatable)', collect)
    .option('--generate <name>', 'set a variable to a random value, unless it has one (repeatable)', collect);
}

function collectPort(text: string, previous: number[] | undefined): number[] {
  const port = /^[1-9]\d{0,4}$/.test(text) ? Number(text) : 0;
  if (port === 0 || port > 65_535) throw new InvalidArgumentError('Specify a port from 1 to 65535.');
  return [...(previous ?? []), port];
}

/** Adds the flags that choose an app's nodes and its failover. */
export function addProtectionFlags(command: Command): Command {
  return command
    .option('--master <node>', 'run the app on this node (default: chosen by covey)')
    .addOption(
      replicaOption('--replica <node>', 'replicate the data to this node (default: chosen by covey)'),
    )
    .addOption(replicaOption('--no-replica', 'run the app without a replica'))
    .option('--failover', 'fail over automatically if the master is lost (default for a new app)')
    .option(
      '--no-failover',
      'fail over only on request, so that the app also runs while its master is cut off',
    );
}

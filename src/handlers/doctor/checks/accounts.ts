import {
  type Check,
  combineFindings,
  defineChecks,
  type Finding,
  okFinding,
  warningFinding,
} from '../../../lib/check.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';

/** Reports what other local users of the machine can access. */
export interface AccountSource {
  /** Returns the directories with the data and logs of apps, and their permission bits. */
  directories(): Promise<readonly PathPermissions[]>;
  /** Returns the settings file, or undefined if there is none. */
  settings(): Promise<(PathPermissions & { text: string }) | undefined>;
  /**
   * Returns the mount of the volume store, or undefined if the store is part of another file
   * system.
   */
  mount(): Promise<StoreMount | undefined>;
}

export interface PathPermissions {
  path: string;
  mode: number;
}

export interface StoreMount {
  root: string;
  options: readonly string[];
  /** The backing file, if the store has one. */
  file: string | undefined;
}

export function accountChecks(source: AccountSource): Check[] {
  return defineChecks(
    'Run `ls -ld /deploy /var/lib/covey /var/lib/buttervolume /etc/covey/covey.yml` to check the permissions.',
    {
      accounts: async () =>
        combineFindings([
          checkDirectoryPermissions(await source.directories()),
          checkSettingsPermissions(await source.settings()),
          checkMountOptions(await source.mount()),
        ]),
    },
  );
}

const isWorldAccessible = ({ mode }: PathPermissions): boolean => (mode & 0o007) !== 0;

export function checkDirectoryPermissions(directories: readonly PathPermissions[]): Finding {
  const open = directories.filter(isWorldAccessible).map(({ path }) => path);
  if (open.length === 0) return okFinding('other local users cannot access the directories of apps');
  return warningFinding(
    `every local user can access the data and passwords of apps in ${open.join(', ')}`,
    `Run \`chmod o= ${open.map(shellQuote).join(' ')}\`. This does not affect containers. If a user needs access, ` +
      'grant it through a group with `chgrp`.',
  );
}

/** Matches the settings that contain a secret. */
const SECRET = /^\s*webhooks\s*:|\b(?:token|secret)["']?\s*:/m;

export function checkSettingsPermissions(
  settings: (PathPermissions & { text: string }) | undefined,
): Finding {
  if (settings === undefined || !isWorldAccessible(settings) || !SECRET.test(settings.text))
    return okFinding('');
  const { path } = settings;
  return warningFinding(
    `${path} contains secrets, and every local user can read it`,
    `Run \`chmod 600 ${shellQuote(path)}\`.`,
  );
}

export function checkMountOptions(mount: StoreMount | undefined): Finding {
  const missing = ['nosuid', 'nodev'].filter((option) => mount && !mount.options.includes(option));
  if (mount === undefined || missing.length === 0) return okFinding('');
  const { root, file } = mount;
  const options = missing.join(',');
  const commands = [
    ...(file === undefined ? [] : [`chmod 600 ${shellQuote(file)}`]),
    `mount -o remount,${options} ${shellQuote(root)}`,
    `sed -i -E 's#^(\\S+\\s+${root}\\s+\\S+\\s+\\S+)#\\1,${options}#' /etc/fstab`,
    'docker restart covey-peer',
  ];
  return warningFinding(
    `${root} is mounted without ${options}, ` +
      'so a program that an app writes to a volume could gain root privileges on this node',
    `Run \`${commands.join('; ')}\`. This applies to containers that start afterwards. ` +
      'If an app needs setuid programs or devices in its volumes, ' +
      `run \`mount -o remount,suid,dev ${shellQuote(root)}\` and set the same options in /etc/fstab.`,
  );
}

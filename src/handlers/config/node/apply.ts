import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { parseAddressList } from '../../../app/client-addresses.ts';
import { isClusterSettingKey, splitSettingKey } from '../../../config/cluster-keys.ts';
import {
  clusterCredentialDirs,
  createLiveSettings,
  type LiveSettingGroup,
  type LiveSettings,
} from '../../../config/live-settings.ts';
import type { NodeConfig } from '../../../config/load.ts';
import type { Config } from '../../../config/schema.ts';
import { blockLinesOf } from '../../../lib/blocks.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import type { Watched } from '../../../lib/watched.ts';
import { openCaddyStorage } from '../../../proxy/certificates/storage.ts';
import { assertCaddyStorageMounted } from '../../certificates/index.ts';
import {
  CA_SETTING_KEYS,
  parseCaCertificates,
  parsePeerSetting,
  parseWebhookSetting,
} from '../values/parse.ts';
import { openSettingsCache, type SettingsCache } from './cache.ts';
import { setCredentialFile, writeCaFile } from './files.ts';
import { overrideSourceOf } from './overrides.ts';
import { writeRegistryLogins } from './registry-logins.ts';

/** The cluster's settings on this node. */
export interface NodeSettings {
  own: NodeConfig;
  live: LiveSettings;
  cache: SettingsCache;
  /**
   * Applies the cached settings, and returns a message for each failure. A group of settings that
   * fails retains its previous values. Calls must not overlap.
   */
  apply(): Promise<string[]>;
}

/** The values of one group of settings, by key. */
type GroupValues = ReadonlyMap<string, string>;

/** Applies the settings of the peer's last run. It does not need Consul. */
export async function openNodeSettings(own: NodeConfig, logger: Logger): Promise<NodeSettings> {
  const live = createLiveSettings(own.config);
  const cache = await openSettingsCache(own.config.state, logger);
  const appliers = createGroupAppliers(own.config, live);

  async function apply(): Promise<string[]> {
    const keys = Object.keys(cache.get().settings).toSorted();
    const failures = keys
      .filter((key) => !isClusterSettingKey(key))
      .map((key) => `The setting \`${key}\` needs a newer version of covey.`);
    const used = keys.filter((key) => isClusterSettingKey(key) && !overrideSourceOf(key, own.origins));
    for (const [group, applyGroup] of Object.entries(appliers)) {
      try {
        const values = new Map<string, string>();
        for (const key of used)
          if (splitSettingKey(key).group === group) values.set(key, await cache.reveal(key));
        await applyGroup(values);
      } catch (thrown) {
        const { message, hint = '' } = asCoveyError(thrown);
        failures.push(joinSentences([`Cannot apply the \`${group}\` settings: ${message}`, hint]));
      }
    }
    return failures;
  }

  for (const failure of await apply()) logger.error(failure);
  return { own, live, cache, apply };
}

function createGroupAppliers(
  config: Config,
  live: LiveSettings,
): Record<string, (values: GroupValues) => Promise<void>> {
  const directories = clusterCredentialDirs(config);

  function publish<Group extends LiveSettingGroup>(group: Group, next: Config[Group]): void {
    const groups: { [Each in LiveSettingGroup]: Watched<Config[Each]> } = live;
    if (!isDeepStrictEqual(groups[group].get(), next)) groups[group].set(next);
  }

  async function parse(key: string, text: string): Promise<unknown> {
    if (!CA_SETTING_KEYS.includes(key)) return parsePeerSetting(key, text);
    const pem = parseCaCertificates(key, text);
    if (key !== 'acme.caRoot') return await writeCaFile(config.state, pem);
    // Caddy needs the file at boot, before the peer runs.
    await assertCaddyStorageMounted(openCaddyStorage(config.caddyStorage));
    return await writeCaFile(config.caddyStorage, pem);
  }

  async function merge(group: 'acme' | 'edge' | 'login', values: GroupValues): Promise<void> {
    const fields: Record<string, unknown> = {};
    for (const [key, text] of values) fields[splitSettingKey(key).name] = await parse(key, text);
    publish(group, { ...config[group], ...fields });
  }

  return {
    acme: (values) => merge('acme', values),
    addresses: async (values) => {
      const lists = new Map(
        [...values].map(([key, text]) => [splitSettingKey(key).name, parseAddressList(key, text)]),
      );
      if (!isDeepStrictEqual(live.addressLists.get(), lists)) live.addressLists.set(lists);
    },
    block: async (values) => {
      const blocks = blockLinesOf(values.get('block') ?? '');
      if (!isDeepStrictEqual(live.blocks.get(), blocks)) live.blocks.set(blocks);
    },
    edge: (values) => merge('edge', values),
    login: (values) => merge('login', values),
    webhooks: async (values) => {
      const webhooks = [...config.webhooks];
      for (const [key, text] of values) {
        const { ca, ...webhook } = parseWebhookSetting(key, text);
        webhooks.push(ca === undefined ? webhook : { ...webhook, ca: await writeCaFile(config.state, ca) });
      }
      publish('webhooks', webhooks);
    },
    git: async (values) => {
      await setCredentialFile(join(directories.ssh, 'known_hosts'), values.get('git.knownHosts'));
      await setCredentialFile(join(directories.ssh, 'id'), values.get('git.key'));
    },
    registry: (values) =>
      writeRegistryLogins({ own: config.docker.config, merged: directories.docker }, values),
  };
}

import type { ConfigReply__Output as ConfigReply } from '../../src/generated/covey/v1/ConfigReply.ts';
import { callApi } from '../api.ts';
import { t } from '../i18n.ts';
import { useFetchedOnce } from '../state.ts';
import { showToast } from '../ui/toast.tsx';

export type SaveSettings = (change: { set: Record<string, string> } | { unset: string[] }) => Promise<void>;

/** The props of the components that show and change settings. */
export interface SettingsProps {
  config: ConfigReply;
  save: SaveSettings;
}

/** Fetches the cluster settings. It does not poll, because each call queries every node. */
export function useClusterSettings() {
  const fetched = useFetchedOnce((signal) => callApi<ConfigReply>('Config', {}, signal));
  const save: SaveSettings = async (change) => {
    const { nodes } = await callApi<ConfigReply>('SetConfig', change);
    const applied = nodes.filter(({ state }) => state === 'applied').length;
    showToast(
      t('Saved. Nodes up to date: {} of {}.', applied, nodes.length),
      applied === nodes.length ? 'ok' : 'warn',
    );
    fetched.reload();
  };
  return { ...fetched, save };
}

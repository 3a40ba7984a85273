import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { SettingsReply__Output as SettingsReply } from '../../src/generated/covey/v1/SettingsReply.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { callApi } from '../api.ts';
import { t } from '../i18n.ts';
import type { Fetched } from '../state.ts';
import { useFetched } from '../state.ts';

export const REDEPLOY_NOTE = t(
  'covey deploys the running commit with this change, and undoes it if the app fails to start.',
);

export const useAppSettings = ({ name: app }: App): Fetched<SettingsReply> =>
  useFetched((signal) => callApi('Settings', { app }, signal), app);

/** Returns a function that opens the live steps of an app's operation. */
export const showStepsOf =
  (app: string) =>
  (id: string): void => {
    location.hash = appLinkOf(app, 'deployments', id);
  };

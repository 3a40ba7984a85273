import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { AppReply__Output as AppReply } from '../../src/generated/covey/v1/AppReply.ts';

/** The properties of each tab of an app's page. */
export interface AppTabProps {
  app: App;
  /** The app's containers, volumes, releases and problems. */
  details: AppReply;
  /** The segments of the URL after the name of the tab. */
  path: readonly string[];
}

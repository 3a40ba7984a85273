import { codeSourceOf } from '../app/source.ts';
import { formatDateTime, formatTimeSpan } from '../format.ts';
import { t } from '../i18n.ts';
import type { UiAction } from './actions.ts';

const ACTION_TITLES: Record<UiAction['kind'], string> = {
  replica: t('Add a replica'),
  redeploy: t('Redeploy'),
  again: t('Deploy'),
  restart: t('Restart'),
  stop: t('Stop'),
  start: t('Start'),
  move: t('Move'),
  snapshot: t('Take a snapshot'),
  'back-up': t('Back up now'),
  maintenance: t('Maintenance page'),
  follow: t('Automatic deploys'),
  destroy: t('Destroy'),
  drain: t('Drain'),
  uncordon: t('Uncordon'),
  drill: t('Drill'),
  rollback: t('Roll back'),
  restore: t('Restore data'),
  migrate: t('Copy data from another app'),
  backup: t('Restore data'),
};

export const actionTitleOf = (action: UiAction): string =>
  action.kind === 'move' && action.isLost ? t('Fail over') : ACTION_TITLES[action.kind];

/**
 * Returns a plain description of an action, for users who cannot infer its effect from the plan.
 */
export function describeAction(action: UiAction): string | undefined {
  switch (action.kind) {
    case 'again': {
      const source = codeSourceOf(action.app);
      if (!source) return t('Builds and deploys the uploaded files again. To upload changes, run covey up.');
      return t(
        'Fetches and builds the newest commit of {}, then replaces the running release with it.',
        source.branch,
      );
    }
    case 'move':
      return action.isLost
        ? t(
            '{} is unreachable. The app starts on another node from its replica, and loses the writes since the last replication.',
            action.app.master,
          )
        : t(
            'Copies the data while the app runs, then starts it on the new node. Requests wait during the switch.',
          );
    case 'stop':
      if (action.service) return t('The service stays stopped until you start it, and keeps its data.');
      return t(
        'Clients see the maintenance page. The app stays stopped until you start it, and keeps its data.',
      );
    case 'start':
      return t('Starts the stopped services, and waits until they are healthy.');
    case 'restart':
      return t(
        'Restarts the containers with the same images and data. Requests wait until the app is healthy.',
      );
    case 'redeploy':
      return t('Stops the app and starts it again, with the same commit and data.');
    case 'replica':
      return t('Copies the volumes to a second node and keeps them up to date. The app keeps running.');
    case 'back-up':
      return t('Copies the data of the app to the backup store. The app keeps running.');
    case 'snapshot':
      return t(
        'Saves the current state of the volumes so that you can restore it later. The app keeps running.',
      );
    case 'restore':
    case 'backup': {
      const at = action.kind === 'backup' ? action.at : (action.snapshots[0]?.at ?? 0);
      return t(
        'Restores the volumes to their state as of {}. The writes of the last {} are removed from the app and kept in a safety snapshot.',
        ...[formatDateTime(at), formatTimeSpan(Date.now() - at)],
      );
    }
    case 'migrate':
      return t(
        'Replaces the volumes of this app with copies of the volumes that have the same names in the source app. The source app keeps running. The current data is kept in a safety snapshot.',
      );
    case 'drill':
      return t(
        'Redeploys the app, moves it to another node and moves it back, while sending requests to its site. A chart shows failed requests and wait times.',
      );
    case 'drain':
      return t(
        'Moves the apps off this node one at a time, each to the node that has its replica if possible. Each app keeps its running commit, as with covey node drain --same-commit.',
      );
    case 'uncordon':
      return t(
        'Lets covey choose this node for apps and replicas again, and restores its traffic. No app is moved back.',
      );
    case 'maintenance':
      return action.app.maintenance
        ? t('Clients can reach the app again.')
        : t('Clients see the maintenance page. The app keeps running.');
    case 'follow': {
      const source = codeSourceOf(action.app);
      if (!source) return undefined;
      return action.app.following
        ? t('Commits pushed to {} will no longer be deployed automatically.', source.branch)
        : t('Commits pushed to {} will be deployed automatically.', source.branch);
    }
    case 'destroy':
      return t('Stops the app and deletes its volumes. Their snapshots are kept.');
    default:
      return undefined;
  }
}

import { Rocket, Undo2 } from 'lucide';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { AppReply__Output as AppReply } from '../../src/generated/covey/v1/AppReply.ts';
import type { HistoryReply__Output as HistoryReply } from '../../src/generated/covey/v1/HistoryReply.ts';
import type { ReleaseChangesReply__Output as ReleaseChangesReply } from '../../src/generated/covey/v1/ReleaseChangesReply.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { type ApiError, callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { causeOf, formatDateTime, formatDuration } from '../format.ts';
import { t } from '../i18n.ts';
import { useFetched, useFetchedOnce } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button, LinkButton } from '../ui/button.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Empty } from '../ui/states.tsx';
import { Table } from '../ui/table.tsx';
import { RelativeTime } from '../ui/time.tsx';
import {
  DEPLOYMENT_STATES,
  type Deployment,
  deploymentTitleOf,
  listDeployments,
  shortCommit,
} from './entries.ts';

/** Returns an app's deployments, newest first. */
export function useDeployments(
  app: App,
  details: AppReply,
): { deployments: Deployment[]; error: ApiError | undefined } {
  const { canAct } = useUi();
  const history = useFetched(
    (signal) => callApi<HistoryReply>('History', { app: app.name, limit: 100 }, signal),
    app.name,
  );
  // The changes only improve the titles, so their error is left to the page of a deployment.
  const changes = useFetchedOnce(
    async (signal) =>
      canAct ? await callApi<ReleaseChangesReply>('ReleaseChanges', { app: app.name }, signal) : undefined,
    app.deployId,
  );
  return {
    deployments: listDeployments(details, history.data?.operations ?? [], changes.data?.releases ?? []),
    error: history.error,
  };
}

export function DeploymentTable({ app, deployments }: { app: App; deployments: readonly Deployment[] }) {
  const linkOf = ({ id }: Deployment) => appLinkOf(app.name, 'deployments', id);
  const actions = (deployment: Deployment) => (
    <div class="row">
      <RollbackButton app={app} deployment={deployment} isSmall />
      {!deployment.release && (
        <LinkButton isSmall href={linkOf(deployment)}>
          {t('Details')}
        </LinkButton>
      )}
    </div>
  );
  return (
    <Table
      label={t('Deployments')}
      rows={deployments}
      keyOf={({ id }) => id}
      empty={
        <Empty
          icon={Rocket}
          title={t('No deployments yet')}
          description={t('The list starts with the next deploy.')}
        />
      }
      columns={[
        {
          title: t('Release'),
          width: '100%',
          cell: (each) => <DeploymentName deployment={each} href={linkOf(each)} />,
        },
        { title: t('Result'), cell: (each) => <DeploymentBadge deployment={each} /> },
        { title: t('User'), from: 'wide', cell: ({ by }) => <span class="nowrap">{by || '–'}</span> },
        {
          title: t('Duration'),
          from: 'wide',
          kind: 'number',
          cell: ({ operation }) => (operation ? formatDuration(operation.ended - operation.begun) : '–'),
        },
        {
          title: t('Requests held'),
          from: 'wide',
          kind: 'number',
          cell: ({ operation }) => (operation?.held ? formatDuration(operation.held) : '–'),
        },
        { title: t('Actions'), kind: 'actions', from: 'medium', cell: actions },
      ]}
    />
  );
}

const DeploymentName = ({ deployment, href }: { deployment: Deployment; href: string }) => (
  <div class="deployment-name">
    <a class="truncate" href={href}>
      {deploymentTitleOf(deployment)}
    </a>
    <small class="truncate">
      {deployment.commit && (
        <>
          <code>{shortCommit(deployment.commit)}</code> ·{' '}
        </>
      )}
      <RelativeTime at={deployment.at} />
    </small>
    {deployment.operation?.errorMessage && (
      <small class="truncate toned" data-tone="bad">
        <InlineCode text={causeOf(deployment.operation.errorMessage)} />
      </small>
    )}
  </div>
);

export const DeploymentBadge = ({ deployment: { state } }: { deployment: Deployment }) => (
  <Badge tone={DEPLOYMENT_STATES[state].tone}>{DEPLOYMENT_STATES[state].word}</Badge>
);

export function RollbackButton({
  app,
  deployment: { release, state, at },
  isSmall = false,
}: {
  app: App;
  deployment: Deployment;
  isSmall?: boolean;
}) {
  const { canAct, openAction } = useUi();
  if (!canAct || !release || state !== 'replaced') return null;
  return (
    <Button
      isSmall={isSmall}
      icon={Undo2}
      label={t('Roll back to the release of {}', formatDateTime(at))}
      onClick={() => openAction({ kind: 'rollback', app, release })}
    >
      {t('Roll back')}
    </Button>
  );
}

/** Shows the cause if the newest deployment has failed. */
export const FailedDeployAlert = ({ app, newest }: { app: App; newest: Deployment | undefined }) =>
  newest?.state === 'failed' && (
    <Alert
      tone="bad"
      title={t('The last deploy failed.')}
      actions={
        <LinkButton isSmall href={appLinkOf(app.name, 'deployments', newest.id)}>
          {t('Show the output')}
        </LinkButton>
      }
    >
      <p class="muted">
        <InlineCode text={causeOf(newest.operation?.errorMessage ?? '')} />
      </p>
    </Alert>
  );

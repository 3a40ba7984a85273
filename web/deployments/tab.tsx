import { ArrowLeft, History } from 'lucide';
import { appLinkOf, linkTo } from '../../src/lib/ui-links.ts';
import type { AppTabProps } from '../app/tab-props.ts';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { FollowedOperation } from '../operations/page.tsx';
import { ErrorAlert } from '../ui/alert.tsx';
import { LinkButton } from '../ui/button.tsx';
import { Section } from '../ui/layout.tsx';
import { ReleaseChanges } from './changes.tsx';
import { deploymentTitleOf, shortCommit } from './entries.ts';
import {
  DeploymentBadge,
  DeploymentTable,
  FailedDeployAlert,
  RollbackButton,
  useDeployments,
} from './table.tsx';

/** Lists an app's deployments, or shows the one whose ID is in the URL. */
export function DeploymentsTab({ app, details, path: [id] }: AppTabProps) {
  const { canAct } = useUi();
  const { deployments, error } = useDeployments(app, details);
  if (!id)
    return (
      <>
        <ErrorAlert error={error} isNested />
        <FailedDeployAlert app={app} newest={deployments[0]} />
        <Section
          title={t('Deployments')}
          description={t('Open a deployment to see its steps, its build output and its changes.')}
          actions={
            <LinkButton icon={History} href={linkTo('activity', app.name)}>
              {t('All activity')}
            </LinkButton>
          }
        >
          <DeploymentTable app={app} deployments={deployments} />
        </Section>
      </>
    );
  const deployment = deployments.find((each) => each.id === id);
  return (
    <>
      <div class="row deployment-header">
        <LinkButton icon={ArrowLeft} label={t('All deployments')} href={appLinkOf(app.name, 'deployments')} />
        <h2>{deployment ? deploymentTitleOf(deployment) : t('Operation')}</h2>
        {deployment && (
          <>
            <DeploymentBadge deployment={deployment} />
            <code class="muted">{shortCommit(deployment.commit)}</code>
            <RollbackButton app={app} deployment={deployment} />
          </>
        )}
      </div>
      <FollowedOperation key={id} app={app.name} id={id} />
      {canAct && deployment?.release && <ReleaseChanges app={app.name} deployId={id} />}
    </>
  );
}

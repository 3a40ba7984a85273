import { Archive, Copy, GitCommitHorizontal, Server } from 'lucide';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { useFailoverTest } from '../app-settings/failover-test.tsx';
import { AppCharts } from '../charts/app-charts.tsx';
import { useUi } from '../context.ts';
import { shortCommit } from '../deployments/entries.ts';
import { DeploymentTable, FailedDeployAlert, useDeployments } from '../deployments/table.tsx';
import { formatCount, formatDuration, formatRelativeTime, formatSize, parseDeployDate } from '../format.ts';
import { t } from '../i18n.ts';
import { describeFailover, formatLag, replicaLagOf } from '../overview/protection.ts';
import { listProblems, ProblemList } from '../problems/list.tsx';
import { LinkButton } from '../ui/button.tsx';
import { Section, Stat } from '../ui/layout.tsx';
import { LinksSection } from './links.tsx';
import { ServiceTable } from './services.tsx';
import { codeSourceOf } from './source.ts';
import type { AppTabProps } from './tab-props.ts';

const RECENT_DEPLOYMENTS = 3;

export function AppOverviewTab(props: AppTabProps) {
  const { app, details } = props;
  const { deployments } = useDeployments(app, details);
  return (
    <>
      <ProblemList label={t('Problems')} tone="bad" entries={listProblems(details.details, 'error')} />
      <FailedDeployAlert app={app} newest={deployments[0]} />
      <KeyFigures {...props} />
      <AppCharts app={app} />
      <div class="grid two">
        <Section title={t('Services')}>
          <ServiceTable app={app} containers={details.containers} />
        </Section>
        <Section
          title={t('Recent deployments')}
          actions={
            <LinkButton variant="quiet" isSmall href={appLinkOf(app.name, 'deployments')}>
              {t('Show all')}
            </LinkButton>
          }
        >
          <DeploymentTable app={app} deployments={deployments.slice(0, RECENT_DEPLOYMENTS)} />
        </Section>
      </div>
      <LinksSection app={app} />
    </>
  );
}

function KeyFigures({ app, details }: AppTabProps) {
  const { facts } = useUi().cluster;
  const risk = facts.risks.get(app.name);
  const lag = replicaLagOf(app, risk);
  const test = useFailoverTest(app.name);
  const tested =
    test?.error || test?.comparison === 'damaged'
      ? t('The last failover test failed')
      : test?.node === app.slave && test.when && t('Failover tested {}', formatRelativeTime(test.when));
  const hasData = app.volumes.length > 0;
  const volumes = [
    formatCount(app.volumes.length, 'volume'),
    ...(hasData && app.size ? [formatSize(app.size.dataBytes)] : []),
  ];
  const { writeLagMs = 0, bytesPerDay = 0 } = risk ?? {};
  const rounds = [
    ...(writeLagMs > 0 ? [t('Writes arrive after {}', formatDuration(writeLagMs))] : []),
    ...(bytesPerDay > 0 ? [t('{} written per day', formatSize(bytesPerDay))] : []),
  ];
  const noLag = !hasData ? t('No data') : app.slave ? t('Not ready') : t('No replica');
  const commit = details.releases.find(({ endedAt }) => endedAt === 0)?.commit;
  const deployedAt = parseDeployDate(app.deployDate);
  const origin = [
    codeSourceOf(app)?.branch ?? t('Uploaded files'),
    ...(deployedAt > 0 ? [formatRelativeTime(deployedAt)] : []),
  ];
  return (
    <div class="grid four">
      <Stat
        title={t('Runs on')}
        icon={Server}
        value={app.master}
        tone={test?.error ? 'warn' : undefined}
        detail={
          <span title={risk?.reason}>{[describeFailover(risk), tested].filter(Boolean).join(' · ')}</span>
        }
      />
      <Stat
        title={app.slave ? t('Replica on {}', app.slave) : t('Replica')}
        icon={Copy}
        value={lag >= 0 ? t('{} behind', formatLag(lag)) : noLag}
        tone={(hasData && lag < 0) || risk?.durability === 'suspended' ? 'warn' : undefined}
        detail={[volumes.join(', '), ...rounds].join(' · ')}
      />
      <BackupStat app={app.name} hasData={hasData} />
      <Stat
        title={t('Release')}
        icon={GitCommitHorizontal}
        value={commit ? <code>{shortCommit(commit)}</code> : '–'}
        detail={origin.join(' · ')}
      />
    </div>
  );
}

function BackupStat({ app, hasData }: { app: string; hasData: boolean }) {
  const { backedUpAt, proofs } = useUi().cluster.status;
  const at = backedUpAt[app] ?? 0;
  const { error = '', when = 0 } = proofs.find((each) => each.app === app) ?? {};
  return (
    <Stat
      title={t('Last backup')}
      icon={Archive}
      value={at > 0 ? formatRelativeTime(at) : t('Never')}
      tone={error || (hasData && at === 0) ? 'warn' : undefined}
      detail={
        error
          ? t('The last test restore failed')
          : when > 0 && t('Restore verified {}', formatRelativeTime(when))
      }
    />
  );
}

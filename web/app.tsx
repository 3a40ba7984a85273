import { useState } from 'preact/hooks';
import type { AppReply__Output as AppReply } from '../src/generated/covey/v1/AppReply.ts';
import type { SnapshotsReply__Output as SnapshotsReply } from '../src/generated/covey/v1/SnapshotsReply.ts';
import type { UiAction } from './actions.ts';
import { callApi } from './api.ts';
import { ComposeFiles } from './app/compose-files.tsx';
import { codeSourceOf } from './app/source.ts';
import { Timeline } from './app/timeline.tsx';
import { ErrorAlert } from './error-alert.tsx';
import { describeMember, isMasterLost, serviceKeyOf } from './facts.ts';
import { FileBrowser, shortVolumeName } from './files.tsx';
import {
  appTitleOf,
  formatCount,
  formatDateTime,
  formatRelativeTime,
  formatSize,
  formatTimeSpan,
  operationLinkOf,
  parseDeployDate,
  safeSiteUrl,
} from './format.ts';
import { rich, t, translateTerm } from './i18n.ts';
import { InlineCode } from './inline-code.tsx';
import { LiveLogs } from './logs.tsx';
import { ProblemFix, ProblemMessage } from './problem-text.tsx';
import { listProblems } from './problems.ts';
import { type ClusterState, useFetched } from './state.ts';
import { Terminal, type TerminalTarget } from './terminal.tsx';
import { type AppTraffic, RequestCharts, UsageCharts, useTraffic } from './traffic.tsx';

/** A certificate that expires this soon should have been renewed, and is shown as a warning. */
const EXPIRY_WARNING_MS = 7 * 86_400_000;

/**
 * Shows the issuer and expiry of a site's certificate. Shows nothing for a certificate that the app
 * supplies itself, because peers do not report those.
 */
function CertificateInfo({ url, traffic: { data } }: { url: string; traffic: AppTraffic }) {
  const { protocol, hostname } = new URL(safeSiteUrl(url) ?? location.href);
  const certificate = data?.certificates.find(
    ({ host }) => host === hostname || matchesWildcard(hostname, host),
  );
  if (safeSiteUrl(url) === undefined || protocol !== 'https:' || !certificate) return null;
  const expiresSoon = certificate.until < Date.now() + EXPIRY_WARNING_MS;
  return (
    <span class={expiresSoon ? 'warning' : 'soft'}>
      {' '}
      {t('certificate from {}, valid until {}', certificate.issuer, formatDateTime(certificate.until))}
    </span>
  );
}

/** Returns whether a host name matches a wildcard such as `*.example.com`. */
const matchesWildcard = (name: string, wildcard: string) =>
  wildcard.startsWith('*.') && name.slice(name.indexOf('.')) === wildcard.slice(1);

interface Props {
  name: string;
  cluster: ClusterState | undefined;
  /** Undefined for a read-only user. */
  onAction: ((action: UiAction) => void) | undefined;
  /** A tenant may not see the deployed compose file, only their own file in git. */
  isTenant: boolean;
}

export function AppPage({ name, cluster, onAction, isTenant }: Props) {
  const { data, error } = useFetched(async (signal) => {
    const [reply, snapshots] = await Promise.all([
      callApi<AppReply>('App', { app: name }, signal),
      callApi<SnapshotsReply>('Snapshots', { app: name }, signal),
    ]);
    return { ...reply, snapshots: snapshots.snapshots };
  }, name);
  const traffic = useTraffic(name);
  const [terminalTarget, setTerminalTarget] = useState<TerminalTarget>();
  const [volume, setVolume] = useState<string>();
  if (error?.code === 'not-found')
    return (
      <section class="sheet">
        <h1>{name}</h1>
        <p>
          {rich(
            'This app does not exist or was destroyed. See the {} for its past operations.',
            <a href="#/history">{t('history')}</a>,
          )}
        </p>
      </section>
    );
  if (data?.app == null)
    return error ? <ErrorAlert error={error} isNested /> : <p class="soft">{t('Loading {}…', name)}</p>;
  const { app, problems, details, containers, volumes, releases, lock } = data;
  const currentRelease = releases.find(({ endedAt }) => endedAt === 0);
  return (
    <>
      <header class="title">
        <h1>{appTitleOf(app)}</h1>
        {onAction && (
          <div class="acts">
            {cluster && isMasterLost(app, cluster.nodes) ? (
              <button
                type="button"
                class="main"
                onClick={() => onAction({ kind: 'move', app, isLost: true })}
              >
                {t('Fail over')}
              </button>
            ) : (
              <>
                <button type="button" class="main" onClick={() => onAction({ kind: 'again', app })}>
                  {t('Deploy')}
                </button>
                <button type="button" onClick={() => onAction({ kind: 'move', app })}>
                  {t('Move')}
                </button>
              </>
            )}
            {volumes.length > 0 && (
              <button type="button" onClick={() => onAction({ kind: 'snapshot', app })}>
                {t('Snapshot')}
              </button>
            )}
            <button type="button" onClick={() => onAction({ kind: 'maintenance', app })}>
              {app.maintenance ? t('End maintenance') : t('Maintenance')}
            </button>
            {app.stopped && !app.importing && (
              <button type="button" onClick={() => onAction({ kind: 'start', app })}>
                {t('Start the app')}
              </button>
            )}
            {app.state !== 'stopped' && (
              <button type="button" onClick={() => onAction({ kind: 'stop', app })}>
                {t('Stop the app')}
              </button>
            )}
            {app.urls.length > 0 && (
              <button type="button" onClick={() => onAction({ kind: 'drill', app })}>
                {t('Drill')}
              </button>
            )}
            <button type="button" class="grave" onClick={() => onAction({ kind: 'destroy', app })}>
              {t('Destroy')}
            </button>
          </div>
        )}
      </header>
      <p class="soft">
        {[
          t('{} on {}', app.name, app.master),
          app.slave ? t('replica on {}', app.slave) : t('no replica'),
          ...(app.owner ? [t('owned by {}', app.owner)] : []),
          ...(app.trial ? [t('preview of {}', app.trial.of)] : []),
          ...(app.trial?.until ? [t('expires {}', formatRelativeTime(app.trial.until))] : []),
        ].join(', ')}
        . {codeSourceOf(app)?.branch ?? t('Upload')} {currentRelease?.commit.slice(0, 10)},{' '}
        {t('deployed {}', formatRelativeTime(parseDeployDate(app.deployDate)))}.
      </p>
      <p class="soft">
        {app.following && (
          <span class="multiline">
            <InlineCode
              text={[
                t('Automatic deploys from {}', codeSourceOf(app)?.branch ?? t('Upload')),
                ...(app.following.commit
                  ? [t('commit {} is not deployed', app.following.commit.slice(0, 10))]
                  : []),
                ...(app.following.why ? [app.following.why] : []),
              ].join(': ')}
            />
          </span>
        )}
        {onAction && (app.following || codeSourceOf(app)) && (
          <button type="button" class="quiet" onClick={() => onAction({ kind: 'follow', app })}>
            {app.following ? t('Disable automatic deploys') : t('Enable automatic deploys')}
          </button>
        )}
      </p>
      {lock && (
        <p class="busy">
          {[
            t('{} in progress', translateTerm(lock.operation) || t('Operation')),
            ...(lock.by ? [t('started by {}', lock.by)] : []),
            ...(lock.since > 0 ? [t('running for {}', formatTimeSpan(Date.now() - lock.since))] : []),
          ].join(', ')}
          . {lock.requestId && <a href={operationLinkOf(app.name, lock.requestId)}>{t('Show the steps')}</a>}
        </p>
      )}
      <ErrorAlert error={error} isNested />
      {problems.length > 0 && (
        <section class="needs" aria-label={t('Problems')}>
          <ul>
            {listProblems(problems, details, 'error').map(({ text, problem }) => (
              <li key={text}>
                <span>
                  <ProblemMessage text={text} problem={problem} />
                  <ProblemFix problem={problem} />
                </span>
              </li>
            ))}
          </ul>
        </section>
      )}
      {terminalTarget?.app === app.name && (
        <Terminal target={terminalTarget} onClose={() => setTerminalTarget(undefined)} />
      )}
      {volume !== undefined && volumes.some((each) => each.volume === volume) && (
        <FileBrowser
          key={volume}
          app={app.name}
          volume={volume}
          snapshots={data.snapshots.filter(
            ({ node, kind, ...each }) =>
              each.volume === volume && node === app.master && !['unfinished', 'part'].includes(kind),
          )}
          onClose={() => setVolume(undefined)}
        />
      )}
      <div class="columns">
        <div>
          {app.urls.length > 0 && (
            <section class="sheet">
              <h2>{t('Requests')}</h2>
              <RequestCharts traffic={traffic} />
            </section>
          )}
          <Timeline
            app={app.name}
            releases={releases}
            snapshots={data.snapshots}
            master={app.master}
            onAction={onAction && ((action) => onAction({ ...action, app }))}
          />
          {onAction && !isTenant && <ComposeFiles app={app.name} release={app.deployId} />}
          <section class="sheet">
            <h2>{t('Logs')}</h2>
            <LiveLogs app={app.name} />
          </section>
        </div>
        <div>
          <section class="sheet">
            <h2>{t('Addresses')}</h2>
            {app.urls.length === 0 && <p class="soft">{t('This app has no site.')}</p>}
            <ul class="plain">
              {app.urls.map((url) => (
                <li key={url}>
                  <a href={safeSiteUrl(url)} target="_blank" rel="noreferrer">
                    {url}
                  </a>
                  <CertificateInfo url={url} traffic={traffic} />
                </li>
              ))}
            </ul>
          </section>
          <section class="sheet">
            <h2>{t('Services')}</h2>
            <table>
              <tbody>
                {containers.map(
                  ({
                    node,
                    name: container,
                    service,
                    state,
                    health,
                    completed,
                    stopped,
                    restarts,
                    member,
                  }) => (
                    <tr
                      key={`${node} ${container}`}
                      class={
                        (state === 'running' && health !== 'unhealthy') || completed || stopped ? '' : 'sick'
                      }
                    >
                      <th scope="row">{service}</th>
                      <td>
                        {stopped ? t('stopped') : completed ? t('completed') : translateTerm(health || state)}
                        {member && `, ${describeMember(member)}`}
                        {restarts > 0 && `, ${t('restarted {}', formatCount(restarts, 'time'))}`}
                        {node !== app.master && `, ${t('on {}', node)}`}
                        <ServiceUsage traffic={traffic} node={node} service={service} />
                      </td>
                      <td>
                        {onAction && state === 'running' && (
                          <button
                            type="button"
                            aria-label={t('Terminal in {}', service)}
                            onClick={() => setTerminalTarget({ app: app.name, container, node })}
                          >
                            {t('Terminal')}
                          </button>
                        )}
                      </td>
                    </tr>
                  ),
                )}
              </tbody>
            </table>
            <UsageCharts traffic={traffic} node={app.master} />
          </section>
          <section class="sheet">
            <h2>{t('Data')}</h2>
            {volumes.length === 0 && <p class="soft">{t('This app has no replicated volumes.')}</p>}
            <table>
              <tbody>
                {volumes.map(({ volume, lastSnapshotAt, lagMs, slave, error: fault }) => (
                  <tr key={volume} class={fault ? 'sick' : ''}>
                    <th scope="row">{shortVolumeName(volume)}</th>
                    <td>
                      {slave && lagMs >= 0
                        ? t('replica on {}, {} old', slave, formatTimeSpan(lagMs))
                        : t('no replica')}
                      <br />
                      {lastSnapshotAt > 0
                        ? t('last snapshot {}', formatRelativeTime(lastSnapshotAt))
                        : t('no snapshot yet')}
                      {fault && (
                        <p>
                          <InlineCode text={fault} />
                        </p>
                      )}
                    </td>
                    <td>
                      {onAction && (
                        <button
                          type="button"
                          aria-label={t('Files of {}', shortVolumeName(volume))}
                          onClick={() => setVolume(volume)}
                        >
                          {t('Files')}
                        </button>
                      )}
                    </td>
                  </tr>
                ))}
              </tbody>
            </table>
            {onAction && volumes.length > 0 && (cluster?.apps.length ?? 0) > 1 && (
              <button type="button" class="quiet" onClick={() => onAction({ kind: 'migrate', app })}>
                {t('Copy data from another app')}
              </button>
            )}
          </section>
          {cluster && codeSourceOf(app)?.repo && <p class="soft">{codeSourceOf(app)?.repo}</p>}
        </div>
      </div>
    </>
  );
}

/** Shows the combined CPU and memory usage of a service's containers on one node. */
function ServiceUsage({ traffic, node, service }: { traffic: AppTraffic; node: string; service: string }) {
  const usage = traffic.data?.services.find((each) => each.node === node && each.service === service);
  if (!usage) return null;
  const cpu = traffic.cpu.get(serviceKeyOf(usage));
  return (
    <span class="used">
      {cpu !== undefined && `${t('CPU')} ${cpu} %, `}
      {formatSize(usage.memoryBytes)}
    </span>
  );
}

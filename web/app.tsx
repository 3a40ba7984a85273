import { useState } from 'preact/hooks';
import type { AppReply__Output as AppReply } from '../src/generated/covey/v1/AppReply.ts';
import type { SnapshotsReply__Output as SnapshotsReply } from '../src/generated/covey/v1/SnapshotsReply.ts';
import { ask } from './api.ts';
import { Definition } from './app/definition.tsx';
import { Timeline } from './app/timeline.tsx';
import { doing, isLost, keyOf } from './facts.ts';
import { Files, shortName } from './files.tsx';
import { InlineCode } from './inline-code.tsx';
import { Logs } from './logs.tsx';
import { ProblemFix, ProblemMessage } from './problem-text.tsx';
import { listProblems } from './problems.ts';
import { rich, t, word } from './say.ts';
import { type Cluster, useFollowed } from './state.ts';
import { type Place, Terminal } from './terminal.tsx';
import { PastUse, Requests, type Use, useTraffic } from './traffic.tsx';
import { Trouble } from './trouble.tsx';
import type { Act } from './wanted.ts';
import { ago, deployedAt, length, many, moment, siteOf, size, stepsOf, titleOf } from './words.ts';

/** So long before its end somebody should look why it was not renewed, in milliseconds. */
const SOON = 7 * 86_400_000;

/** Until when the certificate of a site is good. Those that an app brings itself nobody knows here. */
function Secured({ url, use: { now } }: { url: string; use: Use }) {
  const { protocol, hostname } = new URL(siteOf(url) ?? location.href);
  const held = now?.certificates.find(({ host }) => host === hostname || isBelow(hostname, host));
  if (siteOf(url) === undefined || protocol !== 'https:' || !held) return null;
  const isLate = held.until < Date.now() + SOON;
  return (
    <span class={isLate ? 'warning' : 'soft'}>
      {' '}
      {t('certificate from {}, valid until {}', held.issuer, moment(held.until))}
    </span>
  );
}

/** Whether a name is one of those that a wildcard stands for. */
const isBelow = (name: string, wildcard: string) =>
  wildcard.startsWith('*.') && name.slice(name.indexOf('.')) === wildcard.slice(1);

interface Props {
  name: string;
  cluster: Cluster | undefined;
  /** Not there for who may only look. */
  onAct: ((act: Act) => void) | undefined;
  /** He has his definition in git, and may not see by what the node runs it. */
  isTenant: boolean;
}

export function AppPage({ name, cluster, onAct, isTenant }: Props) {
  const { now, error } = useFollowed(async (signal) => {
    const [all, snapshots] = await Promise.all([
      ask<AppReply>('App', { app: name }, signal),
      ask<SnapshotsReply>('Snapshots', { app: name }, signal),
    ]);
    return { ...all, snapshots: snapshots.snapshots };
  }, name);
  const use = useTraffic(name);
  const [place, setPlace] = useState<Place>();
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
  if (now?.app == null)
    return error ? <Trouble error={error} isBelow /> : <p class="soft">{t('Loading {}…', name)}</p>;
  const { app, problems, details, containers, volumes, releases, lock } = now;
  const present = releases.find(({ endedAt }) => endedAt === 0);
  return (
    <>
      <header class="title">
        <h1>{titleOf(app)}</h1>
        {onAct && (
          <div class="acts">
            {cluster && isLost(app, cluster.nodes) ? (
              <button type="button" class="main" onClick={() => onAct({ kind: 'move', app, isLost: true })}>
                {t('Fail over')}
              </button>
            ) : (
              <>
                <button type="button" class="main" onClick={() => onAct({ kind: 'again', app })}>
                  {t('Deploy')}
                </button>
                <button type="button" onClick={() => onAct({ kind: 'move', app })}>
                  {t('Move')}
                </button>
              </>
            )}
            {volumes.length > 0 && (
              <button type="button" onClick={() => onAct({ kind: 'snapshot', app })}>
                {t('Snapshot')}
              </button>
            )}
            <button type="button" onClick={() => onAct({ kind: 'maintenance', app })}>
              {app.maintenance ? t('End maintenance') : t('Maintenance')}
            </button>
            {app.urls.length > 0 && (
              <button type="button" onClick={() => onAct({ kind: 'drill', app })}>
                {t('Drill')}
              </button>
            )}
            <button type="button" class="grave" onClick={() => onAct({ kind: 'destroy', app })}>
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
          ...(app.trial?.until ? [t('expires {}', ago(app.trial.until))] : []),
        ].join(', ')}
        . {app.branch} {present?.commit.slice(0, 10)}, {t('deployed {}', ago(deployedAt(app.deployDate)))}.
      </p>
      <p class="soft">
        {app.following && (
          <span class="multiline">
            <InlineCode
              text={[
                t('Automatic deploys from {}', app.branch),
                ...(app.following.commit
                  ? [t('commit {} is not deployed', app.following.commit.slice(0, 10))]
                  : []),
                ...(app.following.why ? [app.following.why] : []),
              ].join(': ')}
            />
          </span>
        )}
        {onAct && (
          <button type="button" class="quiet" onClick={() => onAct({ kind: 'follow', app })}>
            {app.following ? t('Disable automatic deploys') : t('Enable automatic deploys')}
          </button>
        )}
      </p>
      {lock && (
        <p class="busy">
          {[
            t('{} in progress', word(lock.operation) || t('Operation')),
            ...(lock.by ? [t('started by {}', lock.by)] : []),
            ...(lock.since > 0 ? [t('running for {}', length(Date.now() - lock.since))] : []),
          ].join(', ')}
          . {lock.requestId && <a href={stepsOf(app.name, lock.requestId)}>{t('Show the steps')}</a>}
        </p>
      )}
      <Trouble error={error} isBelow />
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
      {place?.app === app.name && <Terminal place={place} onClose={() => setPlace(undefined)} />}
      {volume !== undefined && volumes.some((each) => each.volume === volume) && (
        <Files
          key={volume}
          app={app.name}
          volume={volume}
          snapshots={now.snapshots.filter(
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
              <Requests use={use} />
            </section>
          )}
          <Timeline
            app={app.name}
            releases={releases}
            snapshots={now.snapshots}
            master={app.master}
            onAct={onAct && ((act) => onAct({ ...act, app }))}
          />
          {onAct && !isTenant && <Definition app={app.name} release={app.deployId} />}
          <section class="sheet">
            <h2>{t('Logs')}</h2>
            <Logs app={app.name} />
          </section>
        </div>
        <div>
          <section class="sheet">
            <h2>{t('Addresses')}</h2>
            {app.urls.length === 0 && <p class="soft">{t('This app has no site.')}</p>}
            <ul class="plain">
              {app.urls.map((url) => (
                <li key={url}>
                  <a href={siteOf(url)} target="_blank" rel="noreferrer">
                    {url}
                  </a>
                  <Secured url={url} use={use} />
                </li>
              ))}
            </ul>
          </section>
          <section class="sheet">
            <h2>{t('Services')}</h2>
            <table>
              <tbody>
                {containers.map(
                  ({ node, name: container, service, state, health, completed, restarts, member }) => (
                    <tr
                      key={`${node} ${container}`}
                      class={(state === 'running' && health !== 'unhealthy') || completed ? '' : 'sick'}
                    >
                      <th scope="row">{service}</th>
                      <td>
                        {completed ? t('completed') : word(health || state)}
                        {member && `, ${doing(member)}`}
                        {restarts > 0 && `, ${t('restarted {}', many(restarts, 'time'))}`}
                        {node !== app.master && `, ${t('on {}', node)}`}
                        <Used use={use} node={node} service={service} />
                      </td>
                      <td>
                        {onAct && state === 'running' && (
                          <button
                            type="button"
                            aria-label={t('Terminal in {}', service)}
                            onClick={() => setPlace({ app: app.name, container, node })}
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
            <PastUse use={use} node={app.master} />
          </section>
          <section class="sheet">
            <h2>{t('Data')}</h2>
            {volumes.length === 0 && <p class="soft">{t('This app has no replicated volumes.')}</p>}
            <table>
              <tbody>
                {volumes.map(({ volume, lastSnapshotAt, lagMs, slave, error: fault }) => (
                  <tr key={volume} class={fault ? 'sick' : ''}>
                    <th scope="row">{shortName(volume)}</th>
                    <td>
                      {slave && lagMs >= 0
                        ? t('replica on {}, {} old', slave, length(lagMs))
                        : t('no replica')}
                      <br />
                      {lastSnapshotAt > 0 ? t('last snapshot {}', ago(lastSnapshotAt)) : t('no snapshot yet')}
                      {fault && (
                        <p>
                          <InlineCode text={fault} />
                        </p>
                      )}
                    </td>
                    <td>
                      {onAct && (
                        <button
                          type="button"
                          aria-label={t('Files of {}', shortName(volume))}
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
            {onAct && volumes.length > 0 && (cluster?.apps.length ?? 0) > 1 && (
              <button type="button" class="quiet" onClick={() => onAct({ kind: 'migrate', app })}>
                {t('Copy data from another app')}
              </button>
            )}
          </section>
          {cluster && app.repo && <p class="soft">{app.repo}</p>}
        </div>
      </div>
    </>
  );
}

/** What the containers of a service take of their node, together. */
function Used({ use, node, service }: { use: Use; node: string; service: string }) {
  const its = use.now?.services.find((each) => each.node === node && each.service === service);
  if (!its) return null;
  const cpu = use.cpu.get(keyOf(its));
  return (
    <span class="used">
      {cpu !== undefined && `${t('CPU')} ${cpu} %, `}
      {size(its.memoryBytes)}
    </span>
  );
}

import { ArrowDown, Download, Pause, Play, ScrollText } from 'lucide';
import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import type { AppTabProps } from '../app/tab-props.ts';
import { saveFile } from '../data/save-file.ts';
import { formatCount, formatDateTime, formatNumber } from '../format.ts';
import { t } from '../i18n.ts';
import { Alert, ErrorAlert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { FilterField, SelectField } from '../ui/fields.tsx';
import { Empty, Loading } from '../ui/states.tsx';
import { searchPatternOf } from './ansi.ts';
import type { LogContents, LogLine } from './buffer.ts';
import { LogLines } from './lines.tsx';
import { LogSearchForm, searchAround } from './search-form.tsx';
import { type LogSelection, type LogState, useLog } from './use-log.ts';

const SOURCES = [
  ['live', t('Current containers')],
  ['archive', t('Last 14 days')],
  ['GOOD', t('Previous release')],
  ['FAILED', t('Last failed release')],
] as const;

/** The tab `#/app/APP/logs[/SERVICE[/TIME]]`. With a time, it starts with the archive around it. */
export function LogsTab({ app, details, path: [service = '', time = ''] }: AppTabProps) {
  const [source, setSource] = useState<LogSelection['source']>(time ? 'archive' : 'live');
  const [node, setNode] = useState('');
  const [query, setQuery] = useState('');
  const [archiveSearch, setArchiveSearch] = useState(searchAround(time));
  const selection = { app: app.name, service, node, source, search: archiveSearch };
  const log = useLog(selection);
  const { shown, reason, freeze } = useFrozenLog(log, JSON.stringify(selection));
  const search = useMemo(() => searchPatternOf(query), [query]);
  const lines = useMemo(
    () => (search ? shown.lines.filter(({ text }) => text.search(search) >= 0) : shown.lines),
    [shown.lines, search],
  );
  const services = optionsOf([...app.services, ...details.containers.map((each) => each.service), service]);
  const otherNodes = optionsOf([...app.balanced.slice(1).map((each) => each.node), node]);
  const [isLive, isPaused] = [source === 'live', reason === 'paused'];
  // A stopped app has no containers, and a new one has no saved logs. Neither is a failure.
  const missing = log.error?.code === 'not-found' ? log.error : undefined;
  return (
    <>
      <div class="row log-toolbar">
        <FilterField label={t('Search the logs')} value={query} onChange={setQuery} />
        <SelectField
          isLabelHidden
          label={t('Service')}
          value={service}
          options={[['', t('All services')], ...services]}
          onChange={(name) => location.assign(appLinkOf(app.name, 'logs', name, time))}
        />
        <SelectField
          isLabelHidden
          label={t('Containers')}
          value={source}
          options={SOURCES}
          onChange={(next) => {
            setSource(next);
            setArchiveSearch(searchAround(time));
          }}
        />
        {isLive && otherNodes.length > 0 && (
          <SelectField
            isLabelHidden
            label={t('Node')}
            value={node}
            options={[['', app.master], ...otherNodes]}
            onChange={setNode}
          />
        )}
        {isLive && (
          <Button icon={isPaused ? Play : Pause} onClick={() => freeze(isPaused ? undefined : 'paused')}>
            {isPaused ? t('Resume') : t('Pause')}
          </Button>
        )}
        <Button
          icon={Download}
          label={t('Download the logs')}
          isDisabled={lines.length === 0}
          onClick={() => downloadLog(selection, lines)}
        />
      </div>
      {source === 'archive' && <LogSearchForm initial={archiveSearch} onSearch={setArchiveSearch} />}
      {!missing && <ErrorAlert error={log.error} isNested />}
      {log.warnings.map((warning) => (
        <Alert key={warning} tone="warn" title={warning} />
      ))}
      <div class="card log-panel full-height">
        <LogLines
          lines={lines}
          search={search}
          serviceWidth={Math.max(0, ...services.map(([name]) => name.length))}
          isFollowing={!reason}
          onScrolled={(isAtEnd) => isPaused || freeze(isAtEnd ? undefined : 'scrolled')}
        >
          {log.isLoading ? (
            <Loading />
          ) : (
            <Empty
              icon={ScrollText}
              title={shown.lines.length > 0 ? t('No lines match the search') : t('No log lines')}
              description={missing?.message}
            />
          )}
        </LogLines>
        <div class="row log-status">
          {isLive ? <LiveBadge log={log} isFrozen={Boolean(reason)} /> : <SavedRelease log={log} />}
          <LineCount log={shown} matches={search && lines.length} />
          {reason && (
            <Button isSmall icon={ArrowDown} onClick={() => freeze(undefined)}>
              {log.received > shown.received
                ? formatCount(log.received - shown.received, 'new line')
                : t('Go to the end')}
            </Button>
          )}
        </div>
      </div>
    </>
  );
}

const optionsOf = (names: readonly string[]) =>
  [...new Set(names)]
    .filter(Boolean)
    .sort()
    .map((name) => [name, name] as const);

type FreezeReason = 'paused' | 'scrolled';

/** Stops updating the displayed lines while the user reads them. New lines are still collected. */
function useFrozenLog(log: LogContents, key: string) {
  const [state, setState] = useState<{ log: LogContents; reason: FreezeReason }>();
  useLayoutEffect(() => setState(undefined), [key]);
  const shown = state?.log ?? log;
  const freeze = (reason: FreezeReason | undefined) => {
    if (reason !== state?.reason) setState(reason && { log: shown, reason });
  };
  return { shown, reason: state?.reason, freeze };
}

function LiveBadge({ log, isFrozen }: { log: LogState; isFrozen: boolean }) {
  if (log.error || log.isLoading) return <Badge tone="busy">{t('Connecting')}</Badge>;
  return isFrozen ? <Badge tone="warn">{t('Paused')}</Badge> : <Badge tone="ok">{t('Streaming')}</Badge>;
}

const SavedRelease = ({ log: { part } }: { log: LogState }) =>
  part && (
    <Badge tone={part.failed ? 'bad' : 'neutral'}>
      {t(
        '{} on {}, until {}',
        (part.commit || part.release).slice(0, 7),
        part.node,
        formatDateTime(part.savedAt),
      )}
    </Badge>
  );

function LineCount({ log: { lines, received }, matches }: { log: LogContents; matches: number | undefined }) {
  const total = formatCount(lines.length, 'line');
  return (
    <small>
      {matches === undefined ? total : t('{} of {}', formatNumber(matches), total)}
      {received > lines.length && ` · ${t('older lines were dropped')}`}
    </small>
  );
}

function downloadLog({ app, service }: LogSelection, lines: readonly LogLine[]): void {
  const contents = lines.map((line) => `${line.time} ${line.service} ${line.text}\n`).join('');
  saveFile(
    `${app}${service && `-${service}`}.log`,
    new Blob([contents], { type: 'application/octet-stream' }),
  );
}

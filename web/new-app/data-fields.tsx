import type { Summary__Output as Summary } from '../../src/generated/covey/v1/Summary.ts';
import type { SummaryPath__Output as SummaryPath } from '../../src/generated/covey/v1/SummaryPath.ts';
import { useUi } from '../context.ts';
import { formatTimeSpan } from '../format.ts';
import { t } from '../i18n.ts';
import { Badge } from '../ui/badge.tsx';
import { SelectField } from '../ui/fields.tsx';
import type { DraftProps, PathUse } from './draft.ts';

const PROTECTIONS: Readonly<Record<string, string>> = {
  code: t('Replicated, and updated by each deploy'),
  'per-node': t('One volume on each node'),
  release: t('Replaced by each deploy'),
  host: t('Stays on the node'),
  external: t('External volume'),
};

const USES: Readonly<Record<string, PathUse | ''>> = { replicated: 'data', cache: 'cache', undecided: '' };

/** Lists the paths that the app mounts, and lets the user choose how each is stored. */
export function DataFields({ summary, ...form }: DraftProps & { summary: Summary }) {
  const intervalMs = summary.failover?.intervalMs ?? 0;
  if (summary.paths.length === 0) return <p class="muted">{t('The compose file declares no data.')}</p>;
  return (
    <>
      {summary.paths.map((path) => (
        <div key={path.path} class="row spread">
          <p class="multiline">
            <code>{path.path}</code> <small>{path.mounts.join(', ')}</small>
          </p>
          <div class="row">
            {path.unprotected && <Badge tone="warn">{t('Not protected')}</Badge>}
            <StorageChoice {...form} path={path} />
          </div>
        </div>
      ))}
      {summary.slave === '' && (
        <small class="toned" data-tone="warn">
          {t('Without a replica, the data exists only on the master.')}
        </small>
      )}
      {summary.slave !== '' && intervalMs > 0 && (
        <small>
          {t('Volumes are replicated to {} every {}.', summary.slave, formatTimeSpan(intervalMs))}
        </small>
      )}
    </>
  );
}

function StorageChoice({
  draft,
  set,
  path: { path, protection, unprotected },
}: DraftProps & { path: SummaryPath }) {
  const { isTenant } = useUi();
  const use = draft.paths[path] ?? USES[protection];
  const fixed = PROTECTIONS[protection] ?? protection;
  if (use === undefined && !(protection === 'release' && unprotected)) return <Badge>{fixed}</Badge>;
  const options: [PathUse | '', string][] = [
    ['data', t('Replicated volume')],
    ['cache', t('Cache, not replicated')],
  ];
  if (!isTenant && (/^[/~]/.test(path) || use === '' || use === 'host'))
    options.push(['host', t('Stays on the node')]);
  if (!use) options.unshift(['', use === '' ? t('Choose where to store it') : fixed]);
  return (
    <SelectField
      label={t('Storage of {}', path)}
      isLabelHidden
      options={options}
      value={use ?? ''}
      onChange={(chosen) => chosen && set({ paths: { ...draft.paths, [path]: chosen } })}
    />
  );
}

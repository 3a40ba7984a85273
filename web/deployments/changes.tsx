import { GitCompareArrows } from 'lucide';
import { useMemo } from 'preact/hooks';
import type { ReleaseChangesReply__Output as ReleaseChangesReply } from '../../src/generated/covey/v1/ReleaseChangesReply.ts';
import type { SettingChange__Output as SettingChange } from '../../src/generated/covey/v1/SettingChange.ts';
import { callApi } from '../api.ts';
import { t } from '../i18n.ts';
import { useFetchedOnce } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { CodeBlock } from '../ui/code.tsx';
import { Section } from '../ui/layout.tsx';
import { Empty, Loaded } from '../ui/states.tsx';
import { Table } from '../ui/table.tsx';
import type { Tone } from '../ui/tone.ts';
import { type FilePatch, splitPatch } from './patch.ts';

const SETTING_TITLES: Record<string, string> = {
  master: t('Node'),
  slave: t('Replica'),
  domain: t('Domain'),
  variable: t('Variable'),
  path: t('Path'),
  'closed-port': t('Closed port'),
  profile: t('Profile'),
  'compose-file': t('Compose file'),
  directory: t('Directory'),
  image: t('Image'),
};

const LINE_TONES: Record<string, Tone> = { '+': 'ok', '-': 'bad', '@': 'neutral' };

/** The files after this many start collapsed. */
const EXPANDED_FILES = 5;

/** Shows how the settings and the code of a release differ from the previous release. */
export function ReleaseChanges({ app, deployId }: { app: string; deployId: string }) {
  const fetched = useFetchedOnce(
    (signal) => callApi<ReleaseChangesReply>('ReleaseChanges', { app, deployId }, signal),
    deployId,
  );
  return (
    <Section title={t('Changes since the previous release')}>
      <Loaded fetched={fetched}>{(reply) => <Changes reply={reply} />}</Loaded>
    </Section>
  );
}

function Changes({
  reply: {
    releases: [release],
    patch,
    truncated,
    problem,
  },
}: {
  reply: ReleaseChangesReply;
}) {
  const files = useMemo(
    () =>
      splitPatch(patch).map((file, at) => <FileChanges key={at} file={file} isOpen={at < EXPANDED_FILES} />),
    [patch],
  );
  if (!release?.previousCommit)
    return <Empty icon={GitCompareArrows} title={t('This is the oldest retained release')} />;
  if (release.settings.length === 0 && !patch && !problem)
    return <Empty icon={GitCompareArrows} title={t('The code and the settings are unchanged')} />;
  return (
    <>
      {release.settings.length > 0 && <SettingChanges changes={release.settings} />}
      {problem && (
        <Alert tone="neutral" title={t('Cannot compare the code.')}>
          <p class="muted">{problem}</p>
        </Alert>
      )}
      {files}
      {truncated && <Alert tone="neutral" title={t('Only the first 256 KiB of the changes are shown.')} />}
    </>
  );
}

const SettingChanges = ({ changes }: { changes: readonly SettingChange[] }) => (
  <Table
    label={t('Changed settings')}
    rows={changes}
    keyOf={({ kind, name }) => `${kind} ${name}`}
    columns={[
      {
        title: t('Setting'),
        cell: ({ kind, name }) => (
          <>
            {SETTING_TITLES[kind] ?? kind} <code class="muted">{name}</code>
          </>
        ),
      },
      { title: t('Difference'), cell: (change) => <Difference change={change} /> },
    ]}
  />
);

function Difference({ change: { change, before, after } }: { change: SettingChange }) {
  if (change === 'changed')
    return before || after ? (
      <code>
        {before || '–'} → {after || '–'}
      </code>
    ) : (
      <Badge>{t('New value')}</Badge>
    );
  return (
    <>
      {change === 'added' ? <Badge tone="ok">{t('Added')}</Badge> : <Badge tone="bad">{t('Removed')}</Badge>}{' '}
      <code>{before || after}</code>
    </>
  );
}

export const FileChanges = ({
  file: { name, lines, added, removed },
  isOpen,
}: {
  file: FilePatch;
  isOpen: boolean;
}) => (
  <details class="card file-patch" open={isOpen}>
    <summary>
      <code>{name}</code>{' '}
      <small class="toned" data-tone="ok">
        +{added}
      </small>{' '}
      <small class="toned" data-tone="bad">
        −{removed}
      </small>
    </summary>
    <CodeBlock label={name}>
      {lines.map((line, at) => (
        <div key={at} data-tone={LINE_TONES[line.charAt(0)]}>
          {line}
        </div>
      ))}
    </CodeBlock>
  </details>
);

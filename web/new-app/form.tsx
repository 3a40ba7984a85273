import { ScanSearch } from 'lucide';
import { useLayoutEffect } from 'preact/hooks';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { OpenChoices } from '../operations/open-choices.tsx';
import { ErrorAlert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { TextField } from '../ui/fields.tsx';
import { Card } from '../ui/layout.tsx';
import { Empty } from '../ui/states.tsx';
import { AddressFields } from './address-fields.tsx';
import { ComposeEditor } from './compose-editor.tsx';
import { DeployFooter } from './deploy-footer.tsx';
import { Detected } from './detected.tsx';
import type { AppDraft, DraftProps, SourceKind } from './draft.ts';
import { composeChanges, EMPTY_DRAFT } from './draft.ts';
import { useAnalysis } from './use-analysis.ts';
import { useDraft } from './use-draft.ts';

/** A choice about proxy labels applies only to the source and the site for which the user has made it. */
const LABEL_INPUTS: readonly (keyof AppDraft)[] = ['compose', 'repo', 'branch', 'path', 'domain', 'upstream'];

/** Shows a source next to what covey has detected in it, and deploys it. */
export function NewAppForm({ kind }: { kind: SourceKind }) {
  const { cluster } = useUi();
  const [draft, set] = useDraft(`new ${kind}`, EMPTY_DRAFT);
  // The draft is cleared only once its app exists, so that a failed deploy can be corrected.
  const isDeployed = cluster.apps.some(({ name }) => name === draft.deployed);
  useLayoutEffect(() => {
    if (isDeployed) set(EMPTY_DRAFT);
  }, [isDeployed]);
  const change = (changes: Partial<AppDraft>) => {
    const affectsLabels = LABEL_INPUTS.some((field) => field in changes);
    set({ deployed: '', ...(affectsLabels && { labels: EMPTY_DRAFT.labels }), ...changes });
  };
  const form = { draft, set: change };
  const analysis = useAnalysis(kind, form);
  return (
    <div class="grid two">
      {kind === 'git' ? (
        <GitSource {...form} onAnalyze={analysis.analyze} />
      ) : (
        <div class="card new-app-source">
          <ComposeEditor value={draft.compose} onChange={(text) => form.set(composeChanges(draft, text))} />
        </div>
      )}
      {analysis.hasSource && (kind === 'compose' || analysis.isConfirmed) ? (
        <Card
          title={t('Detected by covey')}
          actions={
            <span role="status">{analysis.isPending && <Badge tone="busy">{t('Analyzing…')}</Badge>}</span>
          }
        >
          <AddressFields {...form} analysis={analysis} />
          <ErrorAlert error={analysis.error} />
          <OpenChoices choices={analysis.opening} error={analysis.error} />
          <Detected
            {...form}
            summary={analysis.summary}
            entrances={analysis.entrances}
            isPending={analysis.isPending}
          />
          <DeployFooter kind={kind} analysis={analysis} onStarted={() => set({ deployed: analysis.name })} />
        </Card>
      ) : (
        <Empty
          icon={ScanSearch}
          title={kind === 'git' ? t('Enter a repository and analyze it') : t('Paste a compose file')}
          description={t('covey detects the services, ports, variables and data. You only choose a domain.')}
        />
      )}
    </div>
  );
}

function GitSource({ draft, set, onAnalyze }: DraftProps & { onAnalyze: () => void }) {
  const allowed = useUi().me?.limits?.repositories;
  const onSubmit = (event: SubmitEvent) => {
    event.preventDefault();
    onAnalyze();
  };
  return (
    <form class="card" onSubmit={onSubmit}>
      <TextField
        label={t('Repository URL')}
        example="https://git.example.com/team/shop.git"
        isRequired
        hint={
          allowed
            ? t('Allowed: {}', allowed.join(', ') || t('None'))
            : t('For a private repository, use its SSH URL and grant the git key of the cluster read access.')
        }
        value={draft.repo}
        onChange={(repo) => set({ repo: repo.trim(), variables: [], paths: {}, publish: [] })}
      />
      <div class="grid">
        <TextField
          label={t('Branch or tag')}
          example={t('The default branch')}
          value={draft.branch}
          onChange={(branch) => set({ branch: branch.trim() })}
        />
        <TextField
          label={t('Directory of the compose file')}
          example={t('The root of the repository')}
          value={draft.path}
          onChange={(path) => set({ path, paths: {} })}
        />
      </div>
      <div class="row">
        <Button type="submit" icon={ScanSearch}>
          {t('Analyze')}
        </Button>
      </div>
    </form>
  );
}

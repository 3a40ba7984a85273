import { Rocket, ScanSearch } from 'lucide';
import { useState } from 'preact/hooks';
import type { ApiError } from '../api.ts';
import { operationLinkOf } from '../format.ts';
import { t } from '../i18n.ts';
import { startOperation } from '../operations/operation-dialog.tsx';
import { Warnings } from '../operations/warnings.tsx';
import { Alert, ErrorAlert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { Command } from '../ui/code.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { useBusy } from '../ui/use-busy.ts';
import type { SourceKind } from './draft.ts';
import { findingsOf } from './findings.ts';
import type { Analysis } from './use-analysis.ts';

/** Shows the obstacles and warnings of the analysis, and deploys the app once nothing is open. */
export function DeployFooter({
  kind,
  analysis,
  onStarted,
}: {
  kind: SourceKind;
  analysis: Analysis;
  onStarted: () => void;
}) {
  const { call, plan, name } = analysis;
  const { obstacles, warnings } = findingsOf(plan, kind);
  const [error, setError] = useState<ApiError>();
  const { isBusy, runExclusive } = useBusy();
  const deploy = async () => {
    // The peer chooses the nodes for each request, but the user has seen these.
    const { master, slave } = plan?.plan?.summary ?? {};
    const id = await startOperation('Up', { ...call?.request, master, slave });
    onStarted();
    location.hash = operationLinkOf(name, id);
  };
  return (
    <>
      <Warnings warnings={warnings} />
      <ErrorAlert error={error} />
      {obstacles.length > 0 && (
        <Alert tone="warn" role="alert" title={t('Before you can deploy')}>
          {obstacles.map((text) => (
            <p key={text}>
              <InlineCode text={text} />
            </p>
          ))}
        </Alert>
      )}
      <div class="row new-app-buttons">
        {call && <Command command={call.command} />}
        {(!analysis.isConfirmed || analysis.error) && (
          <Button icon={ScanSearch} onClick={analysis.analyze}>
            {analysis.error ? t('Analyze again') : t('Analyze')}
          </Button>
        )}
        <Button
          variant="primary"
          icon={Rocket}
          isDisabled={!plan || obstacles.length > 0}
          isBusy={isBusy}
          onClick={() => runExclusive(deploy).catch(setError)}
        >
          {t('Deploy')}
        </Button>
      </div>
    </>
  );
}

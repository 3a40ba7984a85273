import { Rocket, ScanSearch } from 'lucide';
import { useState } from 'preact/hooks';
import { appNameFrom } from '../../src/app/settings/name.ts';
import type { Summary__Output as Summary } from '../../src/generated/covey/v1/Summary.ts';
import type { TemplateReply__Output as TemplateReply } from '../../src/generated/covey/v1/TemplateReply.ts';
import type { UpRequest } from '../../src/generated/covey/v1/UpRequest.ts';
import { unlessInvalid } from '../../src/lib/errors.ts';
import { hasSeveralHosts } from '../../src/lib/site-hosts.ts';
import { EVERY_SITE } from '../../src/render/protection.ts';
import { type ApiError, callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { DnsBadge } from '../domains/dns.tsx';
import { operationLinkOf } from '../format.ts';
import { t } from '../i18n.ts';
import { appNameError, vacantAppName } from '../new-app/app-name.ts';
import { optionalFlag } from '../new-app/command.ts';
import { useDraft } from '../new-app/use-draft.ts';
import { EntranceList } from '../operations/entrances.tsx';
import { OpenChoices, useOpenChoices } from '../operations/open-choices.tsx';
import type { OperationCall } from '../operations/operation-call.ts';
import { startOperation, usePlan } from '../operations/operation-dialog.tsx';
import { Warnings, warningsIn } from '../operations/warnings.tsx';
import { useFetchedOnce } from '../state.ts';
import { Alert, ErrorAlert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { Command } from '../ui/code.tsx';
import { Collapsible } from '../ui/collapsible.tsx';
import { Checkbox, TextField } from '../ui/fields.tsx';
import { Card, Facts } from '../ui/layout.tsx';
import { Loaded, Loading } from '../ui/states.tsx';
import { useBusy } from '../ui/use-busy.ts';
import {
  type AnswerProps,
  NO_ANSWERS,
  QuestionFields,
  TemplateFacts,
  templateCallOf,
  useTemplate,
  VariableField,
} from './template-fields.tsx';

type InstallCall = OperationCall & { command: readonly string[] };

/** Installs the template `CATALOG/NAME`. */
export function InstallForm({ id }: { id: string }) {
  return (
    <Loaded fetched={useTemplate({ name: id })}>{(template) => <Form id={id} template={template} />}</Loaded>
  );
}

function Form({ id, template }: { id: string; template: TemplateReply }) {
  const { cluster, me } = useUi();
  const [draft, set] = useDraft(`install ${id}`, {
    name: undefined as string | undefined,
    domain: '',
    answers: NO_ANSWERS,
  });
  const base = useFetchedOnce((signal) => callApi<{ domain: string }>('BaseDomain', {}, signal)).data?.domain;
  // A plan uploads the template, which uses up a tenant's quota, so it is made only on request.
  const [reviewed, setReviewed] = useState('');
  const name = draft.name ?? vacantAppName(unlessInvalid(() => appNameFrom(id)) ?? 'app', cluster.apps);
  const nameError = appNameError(name, cluster.apps);
  const answered = templateCallOf(template, template, draft.answers);
  const hasDomain = draft.domain !== '' || Boolean(base) || !template.needsDomain;
  const call: InstallCall | undefined =
    answered && hasDomain && name !== '' && !nameError
      ? {
          method: 'Up',
          request: {
            app: name,
            createOnly: true,
            addDomains: draft.domain ? [draft.domain] : [],
            ...answered.fields,
          },
          command: [...answered.command, '--name', name, ...optionalFlag('--domain', draft.domain)],
        }
      : undefined;
  const form: AnswerProps = { answers: draft.answers, onChange: (answers) => set({ answers }) };
  const onSubmit = (event: SubmitEvent) => {
    event.preventDefault();
    setReviewed(JSON.stringify(call ?? ''));
  };
  const allowed = me?.limits?.domains;
  return (
    <div class="grid two">
      <Card title={template.entry?.title ?? id} description={template.entry?.description}>
        <form class="stack" onSubmit={onSubmit}>
          <TextField
            label={t('Domain')}
            example={base ? `${name}.${base}` : 'app.example.com'}
            isRequired={template.needsDomain && !base}
            hint={allowed && t('Allowed: {}', allowed.join(', ') || t('None'))}
            value={draft.domain}
            onChange={(domain) => set({ domain: domain.trim() })}
          />
          <QuestionFields questions={template} {...form} />
          <FixedPasswords template={template} {...form} />
          <Collapsible title={t('Name of the app: {}', name)}>
            {() => (
              <TextField
                label={t('Name')}
                value={name}
                error={nameError}
                onChange={(text) => set({ name: text.trim() })}
              />
            )}
          </Collapsible>
          <div class="row">
            <Button type="submit" icon={ScanSearch} isDisabled={!call}>
              {t('Review')}
            </Button>
          </div>
        </form>
        <TemplateFacts template={template} />
      </Card>
      {call && reviewed === JSON.stringify(call) && <Review key={reviewed} app={name} call={call} />}
    </div>
  );
}

function FixedPasswords({
  template: { fixedPasswords },
  ...form
}: { template: TemplateReply } & AnswerProps) {
  if (fixedPasswords.length === 0) return null;
  const variables = [...new Set(fixedPasswords.flatMap(({ variable }) => variable || []))];
  return (
    <Alert tone="warn" title={t('Anyone can look up these default passwords.')}>
      <p class="multiline">{[...new Set(fixedPasswords.map(({ name }) => name))].join(', ')}</p>
      {variables.length > 0 && (
        <Collapsible title={t('Replace them')}>
          {() => variables.map((name) => <VariableField key={name} name={name} hint="" {...form} />)}
        </Collapsible>
      )}
    </Alert>
  );
}

/**
 * Shows the plan of the installation, and starts it. The first plan has the default protection, so it also
 * rejects a proxy label without which the app must not be opened later. A second one is that of a public app.
 */
function Review({ app, call: formCall }: { app: string; call: InstallCall }) {
  const opening = useOpenChoices(formCall);
  const { call } = opening;
  const { plan: reply, error: planError, requestPlan } = usePlan(call);
  const [error, setError] = useState<ApiError>();
  const { isBusy, runExclusive } = useBusy();
  const summary = reply?.plan?.summary;
  const [isProtectionChosen, setProtectionChosen] = useState(true);
  // Only `dns` has the hosts of a CADDYFILE.
  const addresses = summary
    ? [...summary.sites.map(({ url }) => url), ...summary.dns.map(({ host }) => host)]
    : [];
  const hasEntrances = addresses.length > 0 || Boolean(summary?.ports.length);
  const open = [...((call.request as UpRequest).open ?? []), EVERY_SITE];
  const publicCall = {
    ...call,
    request: { ...call.request, open },
    command: [...call.command, '--open', EVERY_SITE],
  };
  const second = usePlan(isProtectionChosen ? undefined : publicCall);
  const [chosen, shown] = isProtectionChosen ? [call, reply] : [publicCall, second.plan];
  const failed = planError ?? (isProtectionChosen ? undefined : second.error);
  const install = async () => {
    // The peer chooses the nodes for each request, but the user has seen these.
    const id = await startOperation('Up', {
      ...chosen.request,
      // A peer of 0.5.0 protects the app only on request.
      protect: isProtectionChosen ? [EVERY_SITE] : [],
      master: summary?.master,
      slave: summary?.slave,
    });
    location.hash = operationLinkOf(app, id);
  };
  return (
    <Card title={t('Detected by covey')}>
      {summary ? <SummaryFacts summary={summary} /> : !planError && <Loading />}
      {summary && !shown && !failed && <Loading />}
      <EntranceList entrances={shown?.plan?.entrances?.after ?? []} />
      <Warnings warnings={[...warningsIn(shown), ...warningsIn(shown?.plan)]} />
      {hasEntrances && (
        <div class="stack tight">
          <Checkbox
            label={t('Keep the app private until I have set it up')}
            value={isProtectionChosen}
            onChange={setProtectionChosen}
          />
          <small>
            {t('Many apps make their first visitor the administrator.')}{' '}
            {t(
              'Its published ports stay closed. An app may not start if it calls its own domain via another node, a proxy or a NAT.',
            )}
          </small>
          {hasSeveralHosts(addresses) && (
            <small>
              {t(
                'While the app is private, a page on one of its hosts can call another one only with cookies (CORS).',
              )}
            </small>
          )}
        </div>
      )}
      <ErrorAlert error={failed ?? error} />
      <OpenChoices choices={opening} error={failed} />
      <div class="row new-app-buttons">
        <Command command={chosen.command} />
        {failed && (
          <Button onClick={planError ? requestPlan : second.requestPlan}>{t('Analyze again')}</Button>
        )}
        <Button
          variant="primary"
          icon={Rocket}
          // A plan locks the app's name.
          isDisabled={!shown || second.isLoading}
          isBusy={isBusy}
          onClick={() => runExclusive(install).catch(setError)}
        >
          {t('Install')}
        </Button>
      </div>
    </Card>
  );
}

function SummaryFacts({ summary: { services, paths, dns, master, slave } }: { summary: Summary }) {
  const lines = (texts: readonly string[]) =>
    texts.length > 0 &&
    texts.map((text) => (
      <div key={text} class="multiline">
        {text}
      </div>
    ));
  const replicated = paths.filter(({ protection }) => protection === 'replicated');
  return (
    <>
      <Facts
        facts={[
          [t('Services'), lines(services.map(({ name, image }) => `${name} ${image}`))],
          [t('Data'), lines(replicated.flatMap(({ mounts }) => mounts))],
          [t('Node'), master],
          [t('Replica'), slave || t('None')],
        ]}
      />
      {dns.map((each) => (
        <p key={each.host} class="row">
          <DnsBadge dns={each} />
          <small class="multiline">{each.host}</small>
        </p>
      ))}
    </>
  );
}

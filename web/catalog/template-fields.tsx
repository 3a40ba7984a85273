// The parts that the installation and the upgrade of a template share.

import type { TemplateReply__Output as TemplateReply } from '../../src/generated/covey/v1/TemplateReply.ts';
import { CATALOG_PREFIX, loginCommandOf, templateIdOf } from '../../src/lib/catalog.ts';
import { isHiddenInputName } from '../../src/lib/input-rules.ts';
import { callApi } from '../api.ts';
import { t } from '../i18n.ts';
import { useFetchedOnce } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Command } from '../ui/code.tsx';
import { Checkbox, TextField } from '../ui/fields.tsx';
import { Facts } from '../ui/layout.tsx';
import { variableChangesOf } from '../variables/edits.ts';

/** @param version changes if the template has to be compared with the app again */
export const useTemplate = (request: { name?: string; app?: string }, version = '') =>
  useFetchedOnce(
    (signal) => callApi<TemplateReply>('Template', { ...request, refresh: true }, signal),
    JSON.stringify([request, version]),
  );

/** The user's answers to a template's questions. */
export interface TemplateAnswers {
  values: Readonly<Record<string, string>>;
  /** The sentences of the host access that the user has allowed. */
  hostAccess: readonly string[];
}

export const NO_ANSWERS: TemplateAnswers = { values: {}, hostAccess: [] };

export interface TemplateQuestions {
  inputs: TemplateReply['inputs'];
  hostAccess: readonly string[];
}

/** Returns the fields of an `Up` request and the arguments of `covey`, or undefined if an answer is missing. */
export function templateCallOf(
  { entry }: TemplateReply,
  questions: TemplateQuestions,
  answers: TemplateAnswers,
) {
  const { inputs, hostAccess } = questions;
  const isAnswered =
    inputs.every(({ name }) => answers.values[name]) &&
    hostAccess.every((each) => answers.hostAccess.includes(each));
  if (entry === null || !isAnswered) return undefined;
  const edits = Object.entries(answers.values)
    .filter(([, value]) => value !== '')
    .map(([name, value]) => ({ name, action: 'set' as const, value }));
  return {
    fields: { source: { catalog: templateIdOf(entry), hostAccess }, variables: variableChangesOf(edits) },
    command: [
      ...['up', `${CATALOG_PREFIX}${templateIdOf(entry)}`],
      ...edits.flatMap(({ name }) => ['--env', name]),
      ...(hostAccess.length > 0 ? ['--allow-host-access'] : []),
    ],
  };
}

export interface AnswerProps {
  answers: TemplateAnswers;
  onChange: (answers: TemplateAnswers) => void;
}

export const VariableField = ({
  name,
  hint,
  answers,
  onChange,
}: { name: string; hint: string } & AnswerProps) => (
  <TextField
    label={name}
    hint={hint}
    isSecret={isHiddenInputName(name)}
    value={answers.values[name] ?? ''}
    onChange={(value) => onChange({ ...answers, values: { ...answers.values, [name]: value } })}
  />
);

/** Asks for the required variables, and for consent to the access to the node. */
export function QuestionFields({
  questions: { inputs, hostAccess },
  ...form
}: { questions: TemplateQuestions } & AnswerProps) {
  const { answers, onChange } = form;
  return (
    <>
      {inputs.map(({ name, description }) => (
        <VariableField key={name} name={name} hint={description || t('Required')} {...form} />
      ))}
      {hostAccess.length > 0 && (
        <Alert tone="warn" title={t('With access to its node, the app could take over the whole cluster.')}>
          {hostAccess.map((sentence) => (
            <p key={sentence} class="multiline">
              {sentence}
            </p>
          ))}
          <Checkbox
            label={t('I trust this template, and allow this access')}
            value={hostAccess.every((each) => answers.hostAccess.includes(each))}
            onChange={(isOn) => onChange({ ...answers, hostAccess: isOn ? hostAccess : [] })}
          />
        </Alert>
      )}
    </>
  );
}

export function TemplateFacts({ template: { entry, source } }: { template: TemplateReply }) {
  if (entry === null || source === null) return null;
  const website = entry.website && (
    <a href={entry.website} target="_blank" rel="noreferrer">
      {entry.website}
    </a>
  );
  return (
    <>
      <Facts
        facts={[
          [t('Template'), templateIdOf(entry)],
          [t('Source'), `${source.url} (${source.commit.slice(0, 10)})`],
          [t('License of the template'), entry.license],
          [t('Website'), website],
        ]}
      />
      {source.error !== '' && <Alert tone="warn" title={source.error} />}
    </>
  );
}

/** Shows the commands that print the generated login. */
export const LoginCommands = ({ app, template: { login } }: { app: string; template: TemplateReply }) =>
  login.length > 0 && (
    <div class="stack tight">
      <p>{t('To read the generated login, run these commands, or their last part in the Terminal tab:')}</p>
      {login.map((part) => (
        <Command key={`${part.service} ${part.name} ${part.file}`} command={loginCommandOf(app, part)} />
      ))}
    </div>
  );

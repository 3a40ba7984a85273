import { mapModelStrings } from '../../definition/model-text.ts';
import { type ComposeDocument, parseComposeDocument } from '../compose-document.ts';
import { withDefaults } from '../expressions.ts';
import { composeFileNameOf, requiredText, type TemplateProject, textOfFile } from '../template.ts';
import { type RequiredVariable, requiredVariablesOf } from './inputs.ts';

/** A template's project as covey reviews it, without running compose. */
export interface ReviewedModel extends TemplateProject {
  /** The name of the compose file. */
  file: string;
  written: ComposeDocument;
  /** `written` with the defaults of its variables. A value that is not known stays `${NAME}`. */
  resolved: ComposeDocument;
  /** The text of the project's `.env`, without its comments. */
  dotEnv: string;
  required: RequiredVariable[];
}

/** The parts of a project that decide its access to the node. */
export type AccessModel = Pick<ReviewedModel, 'resolved' | 'files'>;

/** Whether a build context is fetched from a server. */
export const isRemoteContext = (context: unknown): boolean =>
  /^([\w+]+:\/\/|git@|github\.com\/)/.test(String(context));

/** Errors: `invalid`. */
export function openProjectModel(project: TemplateProject): ReviewedModel {
  const { files, generated } = project;
  const file = composeFileNameOf(files);
  const written = parseComposeDocument(file, requiredText(files, file));
  const dotEnv = (textOfFile(files, '.env') ?? '').replace(/^[ \t]*#.*/gm, '');
  const required = requiredVariablesOf({ written, dotEnv, generated });
  // Every word of `.env` may be a variable, so that none of its syntax can hide one.
  const known = new Set([
    ...(dotEnv.match(/\w+/g) ?? []),
    ...[...generated, ...required].map(({ name }) => name),
  ]);
  const resolved = mapModelStrings(written, (text) => withDefaults(text, (name) => known.has(name)));
  return { ...project, file, written, required, resolved: resolved as ComposeDocument, dotEnv };
}

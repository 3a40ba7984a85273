// Turns the reply of `Template` into an upload and an `Up` request, for the CLI and the web UI.
import { namedAppSource } from '../app/identity.ts';
import type { SettingsReply__Output as SettingsReply } from '../generated/covey/v1/SettingsReply.ts';
import type { TemplateFile__Output as TemplateFile } from '../generated/covey/v1/TemplateFile.ts';
import type { TemplateReply__Output as TemplateReply } from '../generated/covey/v1/TemplateReply.ts';
import type { UpRequest } from '../generated/covey/v1/UpRequest.ts';
import { CoveyError } from '../lib/errors.ts';
import { commitOfLeaves, objectOf } from './git-objects.ts';
import { generateTemplateValues } from './template-values.ts';

/** Returns the commit of a project. It changes only if a file does. */
export const commitOfTemplateFiles = (files: readonly TemplateFile[]): ReturnType<typeof commitOfLeaves> =>
  commitOfLeaves(
    files.map(({ path, content, isExecutable }) => ({
      path: Buffer.from(path).toString('latin1'),
      mode: isExecutable ? '100755' : '100644',
      blob: objectOf('blob', content),
    })),
  );

/** Returns the access to the node that the user has not accepted in an earlier version. */
export const unacceptedHostAccessOf = ({ hostAccess, change }: TemplateReply): string[] =>
  change?.newHostAccess ?? hostAccess;

/** @throws CoveyError `refused` if the template needs more access than the user has seen and accepted */
export function assertHostAccessAccepted(template: TemplateReply, accepted: readonly string[]): void {
  const open = unacceptedHostAccessOf(template).filter((each) => !accepted.includes(each));
  if (open.length === 0) return;
  throw new CoveyError('refused', `The template needs access to the node. ${open.join(' ')}`, {
    hint: 'Nothing was changed. If you trust the template, allow this access in the form, or with `--allow-host-access`.',
  });
}

/**
 * Returns the files to upload, and the request with that source and with the generated variables.
 * @param stored the app's settings, or undefined for a new app
 */
export function prepareTemplateUpload(
  template: TemplateReply,
  request: UpRequest,
  stored: SettingsReply | undefined,
) {
  const { entry, source, files, generated } = template;
  const upload = { ...namedAppSource(request.app ?? ''), ...commitOfTemplateFiles(files) };
  const { set = [], generate = [] } = request.variables ?? {};
  const values = generateTemplateValues(generated, {
    given: new Map(set.map(({ name = '', value = '' }) => [name, textOfValue(value)])),
    stored: [...generate, ...(stored?.variables.map(({ name }) => name) ?? [])],
  });
  const added = [...values].map(([name, value]) => ({ name, value: Buffer.from(value) }));
  const origin = { catalog: entry?.catalog ?? '', name: entry?.name ?? '', commit: source?.commit ?? '' };
  const completed: UpRequest = {
    ...request,
    source: { upload: upload.commit, template: origin },
    // An app that had another source may have selected a part of it.
    project: request.project ?? (template.change ? null : {}),
    variables: { ...request.variables, set: [...set, ...added] },
  };
  return { upload, request: completed };
}

/** A browser sends bytes as base64. */
const textOfValue = (value: string | Uint8Array): string =>
  (typeof value === 'string' ? Buffer.from(value, 'base64') : Buffer.from(value)).toString();

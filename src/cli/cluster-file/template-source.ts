import { HIDDEN } from '../../app/description/row.ts';
import type { Description } from '../../app/description/table.ts';
import type { UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { CATALOG_PREFIX } from '../../lib/catalog.ts';
import { CoveyError } from '../../lib/errors.ts';
import { EVERY_SITE } from '../../render/protection.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { uploadObjects } from '../../rpc/push-call.ts';
import { packMissingObjects } from '../../workflows/git-objects.ts';
import { prepareTemplateUpload, unacceptedHostAccessOf } from '../../workflows/template-install.ts';
import { loadTemplate } from '../catalog/load-template.ts';
import type { CliSession } from '../session.ts';

interface TemplateInput {
  name: string;
  source: string;
  isNew: boolean;
  allowsAccess: boolean;
  variables: Description['variables'];
}

/** Uploads the files of a template, and returns the request that deploys them. */
export async function uploadTemplate(
  session: CliSession,
  request: UpRequest,
  { name, source, isNew, allowsAccess, variables }: TemplateInput,
): Promise<UpRequest> {
  const { connection, signal } = session;
  const lookup = { name: source.slice(CATALOG_PREFIX.length), app: isNew ? '' : name, canAsk: false };
  const template = await loadTemplate(session, lookup);
  const hostAccess = unacceptedHostAccessOf(template);
  if (hostAccess.length > 0 && !allowsAccess)
    throw new CoveyError('refused', `The template needs access to the node. ${hostAccess.join(' ')}`, {
      hint: 'If you trust the template, add `--allow-access`.',
    });
  const stored = isNew
    ? undefined
    : await connection.call(clusterMethods.Settings, { app: name }, { signal });
  // The template generates only the values that the file lacks.
  const set = Object.entries(variables ?? {})
    .filter(([, value]) => value !== null && value !== HIDDEN)
    .map(([key, value]) => ({ name: key, value: Buffer.from(`${value}`) }));
  const open = isNew && allowsAccess ? [EVERY_SITE] : [];
  const { upload, request: completed } = prepareTemplateUpload(
    template,
    { ...request, variables: { set }, open },
    stored,
  );
  await uploadObjects(session, upload, (known) => packMissingObjects(upload, known));
  return completed;
}

import { assertNotImporting } from '../../app/stopped.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { importedImageName, isImageId } from '../../docker/images/image-name.ts';
import type { UpRequest__Output as UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { ReleaseSpec } from '../apps/index.ts';

type ImportRequest = Pick<UpRequest, 'app' | 'import' | 'source' | 'adopt' | 'update'>;

/** The source is printed in messages and stored in the record. */
const IMPORT_SOURCE = /^[^\p{Cc}]{1,1000}$/u;

/**
 * Checks that the request either starts or resumes an import, or concerns an app without one.
 * @throws CoveyError `invalid`; `conflict` if the name is taken; `refused` if an import is unfinished
 */
export function assertImportAllowed(request: ImportRequest, existing: ExistingRecord | undefined): void {
  const { app, import: requested } = request;
  if (!requested) {
    if (existing) assertNotImporting(existing, 'deploy');
    return;
  }
  const invalid = (reason: string) => new CoveyError('invalid', `Cannot import ${app}: ${reason}.`);
  if (!IMPORT_SOURCE.test(requested.source))
    throw invalid('`import.source` must have 1 to 1,000 printable characters');
  if (request.adopt || request.update) throw invalid('`adopt` and `update` do not apply to an import');
  const [service] = Object.entries(requested.images).find(([, id]) => !isImageId(id)) ?? [];
  if (service !== undefined)
    throw invalid(`the image of service ${JSON.stringify(service.slice(0, 100))} is not a valid image ID`);
  if (!existing) return;
  const { importing } = existing.record;
  if (!importing) throw importTargetTakenError(app);
  if (importing.source !== requested.source)
    throw new CoveyError('conflict', `${app} is already being imported from ${importing.source}.`, {
      hint: `Choose another name with \`--name\`, or abandon that import with \`covey app destroy ${app}\`.`,
    });
}

export const importTargetTakenError = (app: string): CoveyError =>
  new CoveyError('conflict', `Cannot import into ${app}, because that app already exists.`, {
    hint: 'Choose another name with `--name`.',
  });

/**
 * Returns the fields of a release that make it an import. The images are named by their tags in the
 * app's own repository, so a request cannot select any other image of the node by its ID.
 */
export function importFieldsOf(
  { app, import: requested }: ImportRequest,
  { existing, owner, by }: { existing: ExistingRecord | undefined; owner: string; by: string },
): Pick<ReleaseSpec, 'stopped' | 'importing' | 'importedImages'> {
  if (!requested) return {};
  const { source, rehearsal, images } = requested;
  return {
    stopped: existing?.record.stopped ?? { by, at: Date.now() },
    importing: { source, ...(rehearsal && { rehearsal }) },
    importedImages: Object.fromEntries(
      Object.entries(images).map(([service, id]) => [service, importedImageName(app, owner, id)]),
    ),
  };
}

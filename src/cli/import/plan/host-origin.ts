import { originText, type UploadOrigin, uploadOriginSchema } from '../../../app/settings/upload-origin.ts';
import { comparableRepository } from '../../up/origin/local-origin.ts';
import type { ImportContext } from '../context.ts';

/** Prints the remote, the path in the repository and the commit. Each is empty without git. */
const READ_REPOSITORY = `for query in 'config --local --get remote.origin.url' 'rev-parse --show-prefix' 'rev-parse -q --verify HEAD'
do printf '%s\\0' "$(git -C "$1" $query 2>/dev/null)"; done`;

/** Describes the project's directory on the old host, so that `covey up` recognizes its clones. */
export async function readHostOrigin({
  host,
  project: { root },
  session: { signal },
}: ImportContext): Promise<UploadOrigin> {
  const output = await host.run(['sh', '-c', READ_REPOSITORY, 'sh', root], { signal });
  const [url = '', prefix = '', head = ''] = output.split('\0');
  return uploadOriginSchema.parse({
    host: originText(host.name),
    directory: originText(root),
    remote: originText(url && comparableRepository(url)),
    prefix: originText(head && (prefix.replace(/\/$/, '') || '.')),
    head: originText(head),
  });
}

import { deployDirectory } from '../../../app/record.ts';
import { projectModelSchema } from '../../../app/settings/model.ts';
import { dependenciesOf } from '../../../app/settings/routes/services.ts';
import { stoppedServicesOf } from '../../../app/stopped.ts';
import type { ExistingRecord } from '../../../cluster/records.ts';
import { readPinnedModel } from '../../../docker/compose/release-files.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';

/**
 * Returns advice for a failed command if its service depends on stopped ones, which `docker compose run`
 * would have started. covey does not, because a user may have stopped a database to repair its files.
 */
export async function stoppedDependenciesHint(
  deployRoot: string,
  { name, record }: ExistingRecord,
  service: string,
): Promise<string | undefined> {
  if (!record.stopped) return undefined;
  const model = projectModelSchema.parse(
    (await readPinnedModel(deployDirectory(deployRoot, name, record))) ?? {},
  );
  const dependencies = dependenciesOf(model, service);
  const stopped = stoppedServicesOf(record).filter((each) => dependencies.has(each));
  if (stopped.length === 0) return undefined;
  const command = ['covey', 'start', name, ...stopped].map(shellQuote).join(' ');
  return `Service ${service} depends on stopped services. If the command needs them, run \`${command}\` first.`;
}

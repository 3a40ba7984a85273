import { projectOf } from '../../app/identity.ts';
import type { Origins } from '../../app/origins.ts';
import { deployFolder } from '../../app/record.ts';
import { loadReleases } from '../../cluster/releases.ts';
import { recordOf, type View } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import { readSealed } from '../../docker/compose/release-files.ts';
import { imagesIn } from '../../docker/compose/sealed.ts';
import type { Engine } from '../../docker/engine.ts';
import { digestsIn, isPinned, keptId } from '../../docker/images/image-name.ts';
import type { AppImage } from '../../generated/covey/v1/AppImage.ts';
import type { OutdatedHere } from '../../handlers/status/outdated.ts';
import { NODE_ARCHITECTURE } from '../../lib/architecture.ts';
import { sleep } from '../../lib/sleep.ts';
import type { Newest } from './newest.ts';
import type { IsSameImage } from './same-image.ts';

interface OutdatedDeps {
  node: string;
  view: () => View | undefined;
  kv: Pick<Kv, 'get'>;
  engine: Pick<Engine, 'image'>;
  deployRoot: string;
  newest: Newest;
  /** Without it, any other digest is a newer image. */
  isSameImage?: IsSameImage | undefined;
}

/** An image of a service or one that it is built upon, and the digests that it may have here. */
interface Used {
  service: string;
  image: string;
  base: boolean;
  digests: readonly string[];
  /** The architectures whose manifests affect the service. */
  architectures: readonly string[];
}

const UNTOLD = 'the running version is not recorded until the next deploy';
const LATE = 'the registry has not responded yet';

/** What the apps of this master run, against what registries have. */
export function outdatedOn(deps: OutdatedDeps): OutdatedHere {
  const { node, view, kv, engine, deployRoot, newest, isSameImage } = deps;

  /** By what the release was made of, since a registry's name may have another image by now. */
  async function usedBy(app: string, signal: AbortSignal): Promise<{ used: Used[]; tenant?: string }> {
    const record = recordOf(view(), app);
    if (record?.master !== node) return { used: [] };
    const read = await readSealed(deployFolder(deployRoot, app, record));
    const releases = read ? await loadReleases(kv, app, signal) : [];
    const present = releases.find((each) => each.record.deploy_id === record.deploy_id);
    const origins: Origins = present?.images.origins ?? {};
    const used: Used[] = [];
    for (const [service, { name, isBuilt, sealed }] of Object.entries(
      read ? imagesIn(read, projectOf(app)) : {},
    )) {
      const id = keptId(sealed ?? '');
      if (id === undefined) continue; // it is behind a profile, or one that nobody pulls
      const from = Object.entries(origins[id] ?? {}).filter(([, digest]) => digest !== '');
      const local = await engine.image(id, { signal });
      const architectures = [local?.architecture ?? NODE_ARCHITECTURE];
      if (isBuilt) {
        // A build for another platform can have stages that run natively.
        architectures.push(NODE_ARCHITECTURE);
        const all = Object.entries(origins[id] ?? { '': '' });
        used.push(
          ...all.map(([image, digest]) => ({
            service,
            image,
            base: true,
            digests: digest ? [digest] : [],
            architectures,
          })),
        );
      } else {
        const here = digestsIn(name, local?.digests);
        used.push({
          service,
          image: name,
          base: false,
          digests: [...from.map(([, digest]) => digest), ...here],
          architectures,
        });
      }
    }
    return { used, ...(record.owner && { tenant: record.owner }) };
  }

  return async ({ app, now, withinMs }, signal) => {
    const { used, tenant } = await usedBy(app, signal);
    const over = new AbortController();
    const late = sleep(withinMs, AbortSignal.any([signal, over.signal])).then(() => undefined);
    const look = async ({ digests, architectures, ...about }: Used): Promise<AppImage> => {
      const { image } = about;
      const row = { app, ...about, running: digests[0] ?? '', newest: '' };
      if (image === '') return { ...row, error: UNTOLD };
      if (isPinned(image)) {
        const digest = image.slice(image.indexOf('@') + 1);
        return { ...row, running: digest, newest: digest, pinned: true };
      }
      const answer = await Promise.race([newest(image, { tenant, now }), late]);
      if (answer === undefined) return { ...row, error: LATE };
      const { digest, error, at: askedAt } = answer;
      const isSame = digests.includes(digest);
      const hasChanged = digest !== '' && digests.length > 0 && !isSame;
      const comparison = { image, digests: [row.running, digest], architectures, tenant } as const;
      const isSameHere = hasChanged && (await Promise.race([isSameImage?.(comparison), late]));
      return {
        ...row,
        newest: digest,
        askedAt,
        running: isSame ? digest : row.running,
        outdated: hasChanged && !isSameHere,
        error: error || (digests.length === 0 ? UNTOLD : ''),
      };
    };
    try {
      return await Promise.all(used.map(look));
    } finally {
      over.abort();
    }
  };
}

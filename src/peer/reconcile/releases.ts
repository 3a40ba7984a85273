import { join } from 'node:path';
import { needsOf } from '../../app/definition/balanced.ts';
import { deployFolder } from '../../app/record.ts';
import type { RecordedApp, View } from '../../cluster/view.ts';
import { readSealed } from '../../docker/compose/release-files.ts';
import { imagesIn, imagesOfAll } from '../../docker/compose/sealed.ts';
import type { Engine } from '../../docker/engine.ts';
import { foreignArchitecture } from '../../docker/images/architecture.ts';
import { keptRepository } from '../../docker/images/image-name.ts';
import { isOtherArchitecture } from '../../lib/architecture.ts';
import { CoveyError } from '../../lib/errors.ts';
import { exists } from '../../lib/files.ts';

export interface ReleasesDeps {
  node: string;
  deployRoot: string;
  engine: Pick<Engine, 'image' | 'imageNames'>;
  /** Returns the CPU architecture of the node that runs the app's release, if it is known. */
  sourceArchitecture(app: string, signal: AbortSignal): Promise<string | undefined>;
  /** Takes the release from the master. Its folder; undefined where it is not wanted any more. */
  standBy(app: string, signal: AbortSignal): Promise<string | undefined>;
  /** Tells the others which releases are missing here for a takeover, and why. */
  tell(lacking: ReadonlyMap<string, string>): void;
}

/** What this node has of the releases whose slave it is: files as git keeps them, and images. */
export interface Releases {
  begin(view: View, signal: AbortSignal): void;
  /** Whether all of it is here, or none is wanted. */
  isHere(app: RecordedApp): Promise<boolean>;
  /** May take hours. Errors: `locked` and `cancelled` where it gives way to an operation. */
  fetch(app: string, signal: AbortSignal): Promise<void>;
  failed(app: string, why: string): void;
}

/** What was whole is looked at again after this time, in milliseconds. */
const AGAIN = 60_000;

export function createReleases(deps: ReleasesDeps): Releases {
  const { node, deployRoot, engine } = deps;
  /** App -> index of its record when all was here. */
  const whole = new Map<string, number>();
  let wholeUntil = 0;
  const lacking = new Map<string, string>();
  let kept: Promise<ReadonlySet<string>> | undefined;
  let looking = new AbortController().signal;

  async function isWhole(app: string, folder: string): Promise<boolean> {
    const model = await readSealed(folder);
    const images = imagesOfAll(model);
    if (images === undefined || !(await exists(join(folder, '.git')))) return false;
    kept ??= engine.imageNames(keptRepository('*'), { signal: looking }).then((names) => new Set(names));
    const names = await kept;
    if (!images.every((name) => names.has(name))) return false;
    // Earlier versions accepted the images of a master with another CPU architecture.
    for (const { sealed, platform } of Object.values(imagesIn(model, '')))
      if (sealed && (await foreignArchitecture(engine, sealed, { platform, signal: looking })))
        return !isOtherArchitecture(await deps.sourceArchitecture(app, looking));
    return true;
  }

  function tell(app: string, why: string | undefined): void {
    if (lacking.get(app) === why) return;
    if (why === undefined) lacking.delete(app);
    else lacking.set(app, why);
    deps.tell(lacking);
  }

  return {
    begin({ apps }, signal) {
      looking = signal;
      kept = undefined;
      if (performance.now() >= wholeUntil) {
        whole.clear();
        wholeUntil = performance.now() + AGAIN;
      }
      const names = new Set(apps.map(({ name }) => name));
      for (const name of lacking.keys()) if (!names.has(name)) tell(name, undefined);
    },
    async isHere({ name, index, record }) {
      const isWanted = needsOf(node, record)?.images === 'all';
      if (isWanted && whole.get(name) !== index) {
        if (!(await isWhole(name, deployFolder(deployRoot, name, record)))) return false;
        whole.set(name, index);
      }
      tell(name, undefined);
      return true;
    },
    async fetch(app, signal) {
      const folder = await deps.standBy(app, signal);
      kept = undefined;
      if (folder === undefined || (await isWhole(app, folder))) return tell(app, undefined);
      throw new CoveyError('failed', `The release in ${folder} is still incomplete after the transfer.`, {
        hint: 'Deploy the app again.',
      });
    },
    failed: tell,
  };
}

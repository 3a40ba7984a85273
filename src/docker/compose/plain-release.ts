import type { ProjectModel } from '../../app/compose/model.ts';
import { withoutAppliedSettings } from '../../app/settings/apply.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import type { DockerCallOptions } from '../docker-call.ts';
import { withoutPreviewNetwork } from '../preview/network.ts';
import { type LoadOptions, loadAllProfiles, loadComposeModel } from './load-model.ts';
import type { ModelSource } from './missing-values.ts';
import { unescapeDollars } from './model.ts';
import type { OpenedRelease, Redact, RunCompose } from './opened-release.ts';
import { unpinModel } from './pinned.ts';
import { readPreviewMarker, toPreviewModel } from './preview.ts';
import { ENV_FILE, envFileStamp, isPinnedRelease, writePinnedModel } from './release-files.ts';
import { withoutSecretsAsFiles } from './release-secrets.ts';
import type { DockerCall } from './settings/config-command.ts';
import { parseEnvText, readEnvText } from './settings/parse-env.ts';
import { loadOnce } from './source-cache.ts';

const redactNothing: Redact = (text) => text;

/** Opens a release without settings, whose files compose reads itself. */
export function openPlainRelease(
  { dir, project, run, call }: { dir: string; project: string; run: RunCompose; call: DockerCall },
  options: DockerCallOptions & LoadOptions,
): OpenedRelease {
  const source: ModelSource = {
    dir,
    config: async (flags, profiles) => {
      const load = () =>
        run(['config', ...flags], { signal: options.signal, profiles, timeoutMs: 2 * MINUTE_MS });
      if (await isPinnedRelease(dir)) return load();
      return loadOnce(['config', dir, project, flags, profiles, await envFileStamp(dir)], load);
    },
  };

  async function toOwnModel(loaded: ProjectModel): Promise<ProjectModel> {
    const model = withoutAppliedSettings(loaded);
    const preview = (await isPinnedRelease(dir)) ? undefined : await readPreviewMarker(dir);
    return preview ? toPreviewModel(model, { ...preview, project, dir }) : model;
  }

  const load = async (profiles = options.profiles) =>
    toOwnModel(await loadComposeModel(source, { ...options, profiles }));

  return {
    needsFilesToStop: false,
    async declared({ allProfiles } = {}) {
      if (allProfiles) return { load, run, config: unescapeDollars(await load(['*'])) };
      const effective = unescapeDollars(await load());
      return { load, run, config: unpinModel(withoutPreviewNetwork(withoutSecretsAsFiles(effective))) };
    },
    values: async () =>
      parseEnvText({ file: ENV_FILE, text: (await readEnvText(dir, ENV_FILE)) ?? '' }, new Map(), call),
    structure: load,
    async pin(pinModel) {
      const declared = await toOwnModel(await loadAllProfiles(source));
      await writePinnedModel(dir, project, await pinModel(declared));
      await loadComposeModel(source);
    },
    redactor: async () => redactNothing,
    buildInputs: async () => new Map(),
    whileBuilding: async (work) => work({ model: await load(), redact: redactNothing, run }),
    whileStarting: (work) => work({ load, run }),
  };
}

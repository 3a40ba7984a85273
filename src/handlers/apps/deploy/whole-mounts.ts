import type { AppRecord } from '../../../app/record.ts';
import type { AppSettings } from '../../../app/settings/settings.ts';
import type { ReleaseSpec } from './stages.ts';

interface MountsChoice {
  spec: Pick<ReleaseSpec, 'master' | 'target' | 'ran' | 'data' | 'copyOf' | 'importing'>;
  old: Pick<AppRecord, 'master' | 'settings' | 'volumes' | 'importing'> | undefined;
  /** False while a peer is too old. */
  mayConvert: boolean;
}

/**
 * Returns the settings of a deploy with `whole_mounts`, unless its data comes in the volumes of a release of
 * 0.5.0. Only a deploy on the app's master converts those, because it needs the running release's files.
 */
export function withWholeMounts(
  settings: AppSettings | undefined,
  { spec, old, mayConvert }: MountsChoice,
): AppSettings | undefined {
  if (settings === undefined) return undefined;
  const { whole_mounts: _, ...without } = settings;
  const whole = { ...settings, whole_mounts: true, finds_data_files: true };
  const { data, target, copyOf } = spec;
  const keepsData = data.from === 'volumes' || (data.from === 'snapshots' && data.choices.length === 0);
  if (copyOf) return copyOf.record.settings?.whole_mounts ? whole : without;
  if (old?.settings?.whole_mounts) {
    const hasOtherVolumes = target?.record.volumes.some((volume) => !old.volumes.includes(volume));
    return hasOtherVolumes && !keepsData ? settings : whole;
  }
  // An import copies the directories of the old host one by one.
  const isImport = spec.importing || old?.importing;
  const isNewRelease =
    spec.master === (old ?? spec).master && data.from === 'volumes' && !target && !spec.ran;
  return mayConvert && isNewRelease && !isImport ? whole : settings;
}

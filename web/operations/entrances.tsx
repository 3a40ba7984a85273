import type { Entrance__Output as Entrance } from '../../src/generated/covey/v1/Entrance.ts';
import type { EntranceChange__Output as EntranceChange } from '../../src/generated/covey/v1/EntranceChange.ts';
import { entranceChangeTexts } from '../../src/lib/entrance-text.ts';
import { describeKind, describeName, entranceKeyOf } from '../domains/entrance-text.ts';
import { t, translateImported } from '../i18n.ts';
import { Badge } from '../ui/badge.tsx';

/** Shows the entrances that a plan adds, changes or removes. */
export const EntranceChanges = ({ changes }: { changes: readonly EntranceChange[] }) => (
  <Entrances changes={changes} hasBadges />
);

/** Shows all entrances of a new app. */
export const EntranceList = ({ entrances }: { entrances: readonly Entrance[] }) => (
  <Entrances changes={entrances.map((after) => ({ before: null, after, hasNewPassword: false }))} />
);

function Entrances({ changes, hasBadges }: { changes: readonly EntranceChange[]; hasBadges?: boolean }) {
  if (changes.length === 0) return null;
  return (
    <ul class="entrances" aria-label={t('Entrances')}>
      {changes.map((change) => {
        const entrance = change.after ?? change.before;
        const { upstream, admitted } = entranceChangeTexts(change, translateImported, '→');
        return (
          entrance && (
            <li key={entranceKeyOf(entrance)}>
              {hasBadges && <Badge tone="neutral">{describeChange(change)}</Badge>}
              <div>
                {describeName(entrance)}
                <small>{`${describeKind(entrance)} · ${upstream}`}</small>
              </div>
              <div>{admitted}</div>
            </li>
          )
        );
      })}
    </ul>
  );
}

function describeChange({ before, after }: EntranceChange): string {
  if (!before) return t('Added');
  return after ? t('Changed') : t('Removed');
}

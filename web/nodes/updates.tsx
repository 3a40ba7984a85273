import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import { useUi } from '../context.ts';
import { formatCount } from '../format.ts';
import { t } from '../i18n.ts';
import { Badge } from '../ui/badge.tsx';
import { Command } from '../ui/code.tsx';
import { Card } from '../ui/layout.tsx';
import { clusterVersionsOf, findOsUpdates } from './describe.ts';

export function UpdateBadges({ node }: { node: string }) {
  const finding = findOsUpdates(useUi().cluster.status, node);
  if (!finding) return null;
  const { securityUpdates = 0, rebootRequired = false } = finding.osUpdates ?? {};
  return (
    <>
      {securityUpdates > 0 && <Badge tone="warn">{formatCount(securityUpdates, 'security update')}</Badge>}
      {rebootRequired && <Badge tone="warn">{t('Reboot required')}</Badge>}
      {securityUpdates === 0 && !rebootRequired && <Badge tone="warn">{t('Updates unknown')}</Badge>}
    </>
  );
}

/** Shows the pending updates of some nodes, and the commands that install them. */
export function UpdatesCard({ nodes }: { nodes: readonly Node[] }) {
  const { cluster, canAct } = useUi();
  const versions = clusterVersionsOf(cluster.nodes);
  return (
    <Card
      title={t('Updates')}
      description={
        canAct &&
        t('These commands need SSH, so run them on your own machine. They update every node, one at a time.')
      }
    >
      <div class="grid">
        <div class="stack tight node-updates">
          <h3>{t('Operating system')}</h3>
          <OsUpdates nodes={nodes} />
          {canAct && <Command command={['cluster', 'reboot', '--update']} />}
        </div>
        <div class="stack tight node-updates">
          <h3>covey</h3>
          {versions.length > 1 ? (
            <p class="toned" data-tone="warn">
              {t('The nodes run different versions: {}.', versions.join(', '))}
            </p>
          ) : (
            <p class="muted">{t('All nodes run version {}.', versions[0] ?? t('unknown'))}</p>
          )}
          {canAct && <Command command={['cluster', 'upgrade']} />}
        </div>
      </div>
    </Card>
  );
}

function OsUpdates({ nodes }: { nodes: readonly Node[] }) {
  const { status } = useUi().cluster;
  const affected = nodes.map(({ name }) => name).filter((name) => findOsUpdates(status, name));
  if (affected.length === 0) return <p class="muted">{t('No security updates or reboots are reported.')}</p>;
  return [...Map.groupBy(affected, (name) => findOsUpdates(status, name)?.found)].map(([found, names]) => (
    <p key={found} class="toned" data-tone="warn">
      <b>{names.join(', ')}</b> – {found}
    </p>
  ));
}

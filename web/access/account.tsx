import { Box, Cpu, HardDrive, MemoryStick } from 'lucide';
import type { Limits__Output as Limits } from '../../src/generated/covey/v1/Limits.ts';
import type { TenantUse__Output as TenantUse } from '../../src/generated/covey/v1/TenantUse.ts';
import type { User__Output as User } from '../../src/generated/covey/v1/User.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { appTitleOf, formatNumber, formatSize } from '../format.ts';
import { locale, t } from '../i18n.ts';
import { Card, Facts, Stat } from '../ui/layout.tsx';
import { Meter } from '../ui/meter.tsx';
import { limitFormOf } from './limit-form.ts';
import { roleTitleOf } from './roles.ts';

type Account = Pick<User, 'name' | 'role' | 'limits' | 'apps' | 'use' | 'sites' | 'email'>;

/** Shows an account with additional `facts`, and for a tenant also their limits and usage. */
export function AccountDetails({
  account,
  facts,
}: {
  account: Account;
  facts: Parameters<typeof Facts>[0]['facts'];
}) {
  const { name, role, limits, apps, use, sites, email } = account;
  const links = apps?.length > 0 && (
    <span class="row">
      {apps.map((app) => (
        <a key={app} href={appLinkOf(app)}>
          {appTitleOf({ name: app })}
        </a>
      ))}
    </span>
  );
  return (
    <>
      {limits && <Usage limits={limits} use={use} appCount={apps.length} />}
      <div class="grid">
        <Card title={t('Account')}>
          <Facts
            facts={[
              [t('Name'), name],
              [t('Role'), roleTitleOf(role)],
              [t('Email address'), email],
              [t('Allowed sites'), sites?.join(', ')],
              ...facts,
              [t('Apps'), links],
            ]}
          />
        </Card>
        {limits && <Restrictions limits={limits} use={use} />}
      </div>
    </>
  );
}

interface LimitProps {
  limits: Limits;
  use: TenantUse | null;
}

/** Disk limits apply to each node, so the fullest node is the relevant one. */
const largestUsage = (use: TenantUse | null, key: 'diskBytes' | 'imageBytes') =>
  use ? Math.max(0, ...use.disks.map((disk) => disk[key])) : undefined;

function describeQuota(used: number | undefined, limit: number, format: (amount: number) => string) {
  const amount = used === undefined ? '–' : format(used);
  if (limit === 0) return { value: amount, detail: t('No limit') };
  return {
    value: t('{} of {}', amount, format(limit)),
    detail: used !== undefined && (
      <div class="quota">
        <Meter title={t('Used')} fraction={used / limit} />
      </div>
    ),
  };
}

function Usage({ limits, use, appCount }: LimitProps & { appCount: number }) {
  // The nodes measure the disk usage only if it is limited.
  const diskBytes = limits.diskBytes > 0 ? largestUsage(use, 'diskBytes') : undefined;
  return (
    <div class="grid four">
      <Stat title={t('Apps')} icon={Box} {...describeQuota(appCount, limits.apps, formatNumber)} />
      <Stat
        title={t('Allocated CPUs')}
        icon={Cpu}
        {...describeQuota(use?.cpus, limits.cpus, (cpus) => cpus.toLocaleString(locale))}
      />
      <Stat
        title={t('Allocated memory')}
        icon={MemoryStick}
        {...describeQuota(use?.memoryBytes, limits.memoryBytes, formatSize)}
      />
      <Stat
        title={t('Disk on the fullest node')}
        icon={HardDrive}
        {...describeQuota(diskBytes, limits.diskBytes, formatSize)}
      />
    </div>
  );
}

const Restrictions = ({ limits, use }: LimitProps) => (
  <Card title={t('Restrictions')}>
    <Facts
      facts={[
        [t('Allowed repositories'), limits.repositories.join(', ') || t('None')],
        [t('Allowed domains'), limits.domains.join(', ') || t('None')],
        [t('Allowed nodes'), limits.nodes.join(', ') || t('All nodes')],
        [t('Allowed ports'), limitFormOf(limits).ports || t('None')],
        [
          t('Images per node'),
          limits.imageBytes > 0
            ? describeQuota(largestUsage(use, 'imageBytes'), limits.imageBytes, formatSize).value
            : t('No limit'),
        ],
        [t('Docker runtime'), limits.runtime || t('Default')],
      ]}
    />
  </Card>
);

import { Cpu, HardDrive, MemoryStick } from 'lucide';
import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import { formatCount, formatNumber, formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import { Stat } from '../ui/layout.tsx';
import { sumResources } from './describe.ts';

/** The three key figures for the CPU, memory and disk of one or several nodes. */
export function ResourceStats({ nodes }: { nodes: readonly Node[] }) {
  const { cpu, memory, disk } = sumResources(nodes) ?? {};
  const sizeOf = (usage: typeof memory) => ({
    value: usage ? formatSize(usage.used) : '–',
    detail: usage && t('{} free of {}', formatSize(usage.total - usage.used), formatSize(usage.total)),
  });
  return (
    <>
      <Stat
        title={t('Load average')}
        icon={Cpu}
        value={cpu ? formatNumber(cpu.used) : '–'}
        detail={cpu && formatCount(cpu.total, 'core')}
      />
      <Stat title={t('Memory in use')} icon={MemoryStick} {...sizeOf(memory)} />
      <Stat title={t('Volume storage in use')} icon={HardDrive} {...sizeOf(disk)} />
    </>
  );
}

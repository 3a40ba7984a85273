import { Bird } from 'lucide';
import { Icon } from '../ui/icon.tsx';

export const Brand = () => (
  <span class="brand">
    <Icon icon={Bird} />
    covey
  </span>
);

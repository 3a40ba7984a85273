import { join } from 'node:path';
import { type Check, defineChecks, okFinding, warningFinding } from '../../../lib/check.ts';
import { pathExists, readIfExists } from '../../../lib/files.ts';

const HINT =
  'Run `journalctl -u covey-firewall` on the node, fix the cause, and run `systemctl restart covey-firewall`.';

/** Reports the state that node/firewall has stored. */
export function firewallChecks(stateDirectory: string, settingsFile = '/etc/covey/firewall.conf'): Check[] {
  return defineChecks(HINT, {
    firewall: async () => {
      if (!(await pathExists(settingsFile))) return okFinding('not managed by covey');
      const status = (await readIfExists(join(stateDirectory, 'firewall-status'))) ?? '';
      const [, state, detail = 'the service is not running'] = /^(active|failed) (.+)/.exec(status) ?? [];
      return state === 'active'
        ? okFinding(`active, with ${detail}`)
        : warningFinding(`the rules are missing or outdated: ${detail}`, HINT);
    },
  });
}

import { expect, it } from 'vitest';
import { createWebhookLoader } from '../../../../../src/handlers/events/webhooks/channels.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { loadConfig } from '../../../../support/config.ts';

it('a webhook with a missing secret file is skipped, and the log omits the path of its URL', async () => {
  const settings = [
    { url: 'https://one.example.com/token', secretFile: '/nowhere/secret' },
    { url: 'https://two.example.com/', secret: 's' },
  ];
  const env = { COVEY_WEBHOOKS: JSON.stringify(settings) };
  const { webhooks } = loadConfig({ env, readFile: () => undefined, hostname: 'node1' });
  const lines: string[] = [];
  const logger = createLogger({ level: 'info' }, { write: (line: string) => lines.push(line) });
  const hooks = await createWebhookLoader(logger)(webhooks);
  expect(hooks).toMatchObject([
    { error: { code: 'invalid' } },
    { channel: { name: 'https://two.example.com' } },
  ]);
  expect(lines).toHaveLength(1);
  expect(lines[0]).toContain('Disabled the webhook https://one.example.com: ');
  expect(lines[0]).not.toContain('token');
});

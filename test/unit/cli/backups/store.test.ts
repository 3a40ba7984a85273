import { expect, it } from 'vitest';
import { parseStoreSecrets } from '../../../../src/cli/backups/store.ts';

it('parses the secrets of a backup store in env file syntax', () => {
  const text = `# the store\nRESTIC_PASSWORD="a = b"\r\nexport AWS_ACCESS_KEY_ID=key\n\nAWS_SECRET_ACCESS_KEY='x'\n`;
  const credentials = { AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 'x' };
  expect(parseStoreSecrets(text)).toEqual({ password: 'a = b', credentials });
});

it('does not quote an invalid line in the error', () => {
  const message = 'Standard input has a line that is not NAME=VALUE.';
  expect(() => parseStoreSecrets('the password itself')).toThrow(message);
});

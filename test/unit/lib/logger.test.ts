import { describe, expect, test } from 'vitest';
import { createLogger } from '../../../src/lib/logger.ts';
import { redactText } from '../../../src/lib/redact.ts';

const pem = '-----BEGIN EC PRIVATE KEY-----\nMHcCAQEE\n-----END EC PRIVATE KEY-----';

const id = '0123456789ab';
const token = `covey_${id}_${'5ec2e7'.repeat(10)}beef_${'c0ffee'.repeat(10)}beef_0a1b2c3d`;

describe('redactText', () => {
  test.each([
    ['https://bob:hunter2@git.example.com/a', 'https://[redacted]@git.example.com/a'],
    ['cloning https://ghp_abc@github.com/a.git: no', 'cloning https://[redacted]@github.com/a.git: no'],
    ['ssh://git:pw@host/a and http://u:p@h', 'ssh://[redacted]@host/a and http://[redacted]@h'],
    ['ssh://git@host/a', 'ssh://git@host/a'],
    ['git@host:a/b', 'git@host:a/b'],
    ['https://host/a@b', 'https://host/a@b'],
    [`key: ${pem} end`, 'key: [redacted] end'],
    ['Authorization: Bearer abc.def', 'Authorization: Bearer [redacted]'],
    [`Authorization: Bearer ${token}`, 'Authorization: Bearer [redacted]'],
    [`COVEY_TOKEN=${token} covey app list`, `COVEY_TOKEN=covey_${id}_[redacted] covey app list`],
    [`"${token.slice(0, 40)}" is no app`, `"covey_${id}_[redacted]" is no app`],
    ['covey_default and covey_0123456789ab', 'covey_default and covey_0123456789ab'],
  ])('redacts only the secrets in %s', (text, clean) => {
    expect(redactText(text)).toBe(clean);
  });
});

describe('createLogger', () => {
  function logged(write: (logger: ReturnType<typeof createLogger>) => void): Record<string, unknown>[] {
    const lines: string[] = [];
    write(createLogger({ level: 'info', name: 'node1' }, { write: (line) => lines.push(line) }));
    return lines.map((line) => JSON.parse(line));
  }

  test('writes one JSON object per line, and omits messages below its level', () => {
    const lines = logged((logger) => {
      logger.debug('unseen');
      logger.info({ app: 'shop' }, 'deployed');
    });
    expect(lines).toEqual([
      {
        level: 'info',
        node: 'node1',
        app: 'shop',
        msg: 'deployed',
        time: expect.stringMatching(/^\d{4}-.*Z$/),
      },
    ]);
  });

  test('logs an error that has a Buffer or a URL', () => {
    const err = Object.assign(new Error('failed'), { data: Buffer.from('x') });
    const lines = logged((logger) => logger.error({ err, url: new URL('http://localhost/') }, 'x'));
    expect(lines).toMatchObject([{ err: { message: 'failed' }, url: 'http://localhost/' }]);
  });

  test('redacts secrets in messages, fields, child bindings and errors', () => {
    const text = JSON.stringify(
      logged((logger) => {
        logger.info('cloning https://u:s3cret@h/a');
        logger.info(
          { consul: { token: 's3cret' }, password: 's3cret', headers: { 'X-Consul-Token': 's3cret' } },
          'x',
        );
        logger.child({ repo: 'https://u:s3cret@h/a', token: 's3cret' }).info('x');
        logger.error(
          { err: new Error('https://u:s3cret@h failed', { cause: new Error('http://s3cret@h') }) },
          'x',
        );
        logger.info({ pem: pem.replace('MHcCAQEE', 's3cret') }, 'x');
      }),
    );
    expect(text).not.toContain('s3cret');
    expect(text).toContain('[redacted]');
  });
});

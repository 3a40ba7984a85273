import { expect, test, vi } from 'vitest';
import { hashSitePassword, matchesSitePassword } from '../../../../src/app/rules/passwords.ts';
import { createSitePasswordCheck } from '../../../../src/handlers/routes/site-protection/password-attempts.ts';

test('a hash matches only its password, and an unknown format matches none', async () => {
  const hash = await hashSitePassword('pässword: with spaces');
  expect(await matchesSitePassword('pässword: with spaces', hash)).toBe(true);
  expect(await matchesSitePassword(hash, hash)).toBe(false);
  expect(await matchesSitePassword('', 'scrypt-15-8-1::')).toBe(false);
});

test.each(['', 'elevenchars', 'two lines\nof text', 'x'.repeat(257)])(
  'the unsuitable password %# is rejected',
  async (password) => {
    await expect(hashSitePassword(password)).rejects.toMatchObject({ code: 'invalid' });
  },
);

const fakeMatches = () => vi.fn(async (password: string) => password === 'right');

test('a password is hashed once, however many requests have it', async () => {
  const matches = fakeMatches();
  const check = createSitePasswordCheck(matches);
  const verdicts = await Promise.all(Array.from({ length: 50 }, () => check('right', 'hash', 'a')));
  expect([new Set(verdicts), matches.mock.calls.length]).toEqual([new Set(['correct']), 1]);
});

test('after ten wrong passwords, only that address is limited, and only at that site', async () => {
  const check = createSitePasswordCheck(fakeMatches());
  expect(await check('right', 'hash', 'b')).toBe('correct');
  for (let guess = 0; guess < 10; guess++) expect(await check(`${guess}`, 'hash', 'a')).toBe('wrong');
  expect(await check('right', 'hash', 'a')).toBe('limited');
  expect(await check('right', 'hash', 'b')).toBe('correct');
  expect(await check('right', 'other hash', 'a')).toBe('correct');
});

test('a burst of guesses from many addresses costs at most eight hashes', async () => {
  const matches = fakeMatches();
  const check = createSitePasswordCheck(matches);
  await Promise.all(Array.from({ length: 100 }, (_, guess) => check(`${guess}`, 'hash', `${guess}`)));
  expect(matches).toHaveBeenCalledTimes(8);
});

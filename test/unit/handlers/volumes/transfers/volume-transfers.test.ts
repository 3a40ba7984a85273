import { expect, describe as group, it } from 'vitest';
import {
  describeTransferProgress,
  transferPercent,
} from '../../../../../src/handlers/volumes/transfers/volume-transfers.ts';

const MIB = 1024 ** 2;

group('the progress of a transfer', () => {
  it.each<[string, number, number | null, number, number, string]>([
    ['shows only the bytes sent if the total is unknown', 512, null, 180.2, -1, '512 MiB sent, 180.2 MiB/s'],
    ['shows the total and the time left', 512, 2048, 180.2, 25, '512 MiB of 2 GiB, 180.2 MiB/s, 9 s left'],
    ['shows the time left in minutes', 0, 20_000, 100, 0, '0 B of 19.5 GiB, 100 MiB/s, 3 min 20 s left'],
    ['shows the time left in hours', 0, 1_000_000, 100, 0, '0 B of 976.6 GiB, 100 MiB/s, 2 h 46 min left'],
    ['omits the time left if the rate is 0', 5, 10, 0, 50, '5 MiB of 10 MiB, 0 B/s'],
    ['stays at 99 % until the transfer is complete', 9.999, 10, 1, 99, '10 MiB of 10 MiB, 1 MiB/s, 1 s left'],
    ['omits an estimated total that was too low', 11, 10, 1, 99, '11 MiB sent, 1 MiB/s'],
    ['omits an estimated total of 0', 0, 0, 0, 0, '0 B sent, 0 B/s'],
  ])('%s', (_, bytes, total, rate, percentage, text) => {
    const progress = {
      bytes: bytes * MIB,
      total: total === null ? null : total * MIB,
      rate: rate * MIB,
      elapsedMs: 1,
    };
    expect([transferPercent(progress), describeTransferProgress(progress)]).toEqual([percentage, text]);
  });
});

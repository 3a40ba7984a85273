import { expect, it } from 'vitest';
import { blocksBindAddress, countConnectionsTo, parseListeners } from '../../../src/docker/connections.ts';

const HEADER =
  '  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode';
const line = (remote: string, state: string) =>
  `   1: 020012AC:D8F4 ${remote} ${state} 00000000:00000000 00:00000000 00000000     0        0 4711 1 0000000000000000 20 4 0 10 -1`;
const IPV6 = '0000000000000000FFFF0000030012AC:1F90';

it.each<[string, string[], number]>([
  ['an empty table', [], 0],
  ['an established connection', [line('030012AC:1F90', '01')], 1],
  ['a connection from an IPv6 socket', [line(IPV6, '01')], 1],
  ['a connection to each of two containers', [line('030012AC:1F90', '01'), line('0A0012AC:0050', '01')], 2],
  ['closing and opening connections', [line('030012AC:1F90', '06'), line('030012AC:1F90', '02')], 0],
  ['connections to other addresses', [line('040012AC:1F90', '01'), line('00000000:0000', '0A')], 0],
])('counts only established connections to the addresses: %s', (_, lines, count) => {
  const table = [HEADER, ...lines, ''].join('\n');
  expect(countConnectionsTo(table, ['172.18.0.3', '172.18.0.10'])).toBe(count);
});

it('parses listening sockets, and detects the bind addresses that they block', () => {
  const table = (state: string) => `${HEADER}
   0: 00000000:0050 00000000:0000 ${state} 00000000:00000000 00:00000000 00000000     0        0 7885291 1 0000 100 0
   1: 0100007F:1E14 0100007F:A2B4 01 00000000:00000000 00:00000000 00000000     0        0 7885300 1 0000 100 0
   2: 0100007F:0035 00000000:0000 ${state} 00000000:00000000 00:00000000 00000000     0        0 53 1 0000 100 0
   3: 00000000000000000000000000000000:1E14 00000000000000000000000000000000:0000 ${state} 00000000:00000000 00:00000000 00000000 0 0 42 1
`;
  const [all, loopback, v6] = parseListeners(table('0A'));
  expect([all, loopback, v6]).toEqual([
    { port: 80, protocol: 'tcp', address: '', inode: '7885291' },
    { port: 53, protocol: 'tcp', address: '0100007F', inode: '53' },
    { port: 7700, protocol: 'tcp', address: '', inode: '42' },
  ]);
  expect(parseListeners(table('07'), 'udp')).toMatchObject([{ port: 80 }, { port: 53 }, { port: 7700 }]);
  expect([parseListeners(''), parseListeners(table('07')), parseListeners(table('0A'), 'udp')]).toEqual([
    [],
    [],
    [],
  ]);
  const isBlocked = (address: string) => blocksBindAddress(loopback ?? { address: '' }, address);
  expect(['', '127.0.0.1', '10.0.0.1'].map(isBlocked)).toEqual([true, true, false]);
  expect(blocksBindAddress(all ?? { address: 'x' }, '10.0.0.1')).toBe(true);
});

import { isIP } from 'node:net';
import { CliError } from '@skerry/processes';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { formatAddress, parseAddress, urlsOf, type NodeAddress } from './address.ts';

test.each([
  ['10.0.0.1', '10.0.0.1', 7110],
  ['10.0.0.1:7120', '10.0.0.1', 7120],
  ['DB-1.Example.com:65533', 'db-1.example.com', 65_533],
  ['3com:1024', '3com', 1_024],
  ['163.com', '163.com', 7110],
  ['10.0.1.1.nip.io', '10.0.1.1.nip.io', 7110],
  ['10-0-1-1.pod.k8s', '10-0-1-1.pod.k8s', 7110],
  ['fd00::1', 'fd00::1', 7110],
  ['fd00::1:7120', 'fd00::1:7120', 7110],
  ['[FD00:0:0::01]', 'fd00::1', 7110],
  ['[::1]:7120', '::1', 7120],
])('%s is the host %s with the client port %i', (text, host, port) => {
  expect(parseAddress(text)).toEqual({ host, port });
});

test.each([
  ...['', ':7110', '10.0.0.256', '010.0.0.1', '10.1', '0x7f', 'a..b', 'a.', '-a', 'a_b', 'a b', 'a;b', 'root@a']
    .concat(['[a]', '[10.0.0.1]', '[::1', 'fe80::1%eth0', 'a:1:2', `${'a'.repeat(64)}.com`, 'bücher.example'])
    .map((text) => [text, 'expected a host name or an IP address']),
  ...['a:', 'a:80', 'a:65534', 'a:1e4', 'a:-7110', '[::1]:x'].map((text) => [text, 'the port must be from 1024']),
  ...['0.0.0.0', '::', '[0::0]:7110'].map((text) => [text, 'give an address that other machines can connect to']),
  ...['10.0.1.1-3', '10.0.1.l', '10.0.1.lO:7120', '10.0.1.1o', '10.0.l.x', '10.0.1-3'].map((text) => [
    text,
    'it looks like a mistyped IP address or a range',
  ]),
  ['wss://a:7110', 'give only the host and an optional port'],
])('%j is refused with "%s"', (text = '', remedy) => {
  expect(() => parseAddress(text)).toThrow(`invalid address ${JSON.stringify(text)}: ${remedy}`);
});

/** Compares the result with that of the URL parser, which the nodes and clients use. */
function expectUsable(address: NodeAddress): void {
  expect(parseAddress(formatAddress(address))).toEqual(address);
  const hostname = isIP(address.host) === 6 ? `[${address.host}]` : address.host;
  expect(Object.values(urlsOf(address)).map((url) => new URL(url).host)).toEqual(
    [0, 1, 2].map((offset) => `${hostname}:${address.port + offset}`),
  );
}

test('every host and port is accepted, and keeps its meaning in a URL', () => {
  const hosts = fc
    .oneof(
      fc.ipV4(),
      fc.domain().filter((name) => !/^(?:\d+\.){3}[^.]*$/.test(name)),
      fc.ipV6().map((ip) => `[${ip}]`),
    )
    .filter((host) => !['0.0.0.0', '[::]'].includes(new URL(`wss://${host}`).hostname));
  fc.assert(
    fc.property(hosts, fc.integer({ min: 1_024, max: 65_533 }), (host, port) => {
      const address = parseAddress(`${host}:${port}`);
      expect(formatAddress(address)).toBe(new URL(`wss://${host}:${port}`).host);
      expectUsable(address);
    }),
  );
});

test('any text is either refused with an explanation, or is usable in a URL and in a shell', () => {
  const piece = fc.constantFrom(...'a F 0 1 255 7110 0x xn-- . : :: [ ] % - / @ $ é K'.split(' '), ' ', '\n');
  fc.assert(
    fc.property(fc.string({ unit: piece, maxLength: 8 }), (text) => {
      let address: NodeAddress;
      try {
        address = parseAddress(text);
      } catch (error) {
        if (error instanceof CliError) return;
        throw error;
      }
      expect(address.host).toMatch(/^[a-z0-9:][a-z0-9:.-]*$/);
      expectUsable(address);
    }),
    { numRuns: 5_000 },
  );
});

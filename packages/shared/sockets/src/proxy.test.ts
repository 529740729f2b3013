import { expect, test } from 'vitest';
import { isProxyUrl, usesProxy } from './proxy.ts';

test.each([
  ['https://login.example.com', '', true],
  ['https://login.example.com', '*', false],
  ['https://login.example.com', 'example.com', false],
  ['https://login.example.com', '.Example.com', false],
  ['https://login.example.com.', '*.example.com', false],
  ['https://example.com', '.example.com', false],
  ['https://badexample.com', 'example.com', true],
  ['https://example.com', 'example.com:443', false],
  ['https://example.com:8443', 'example.com:443', true],
  ['https://10.1.2.3', '10.0.0.0/8', false],
  ['https://11.1.2.3', '10.0.0.0/8', true],
  ['https://10.1.2.3', '10.0.0.0/99', true],
  ['https://10.1.2.3', '2.3', true],
  ['https://[fd00::1]', 'fd00::/8', false],
  ['https://[fd00::1]:8443', '[fd00::1]:8443', false],
  ['https://localhost:8443', '', false],
  ['https://127.8.0.1', '', false],
  ['https://[::1]', '', false],
  ['https://127.0.0.1.example.com', '', true],
])('a request to %s with the NO_PROXY entry "%s" uses the proxy: %s', (url, entry, expected) => {
  expect(usesProxy(url, [entry])).toBe(expected);
});

test.each([
  ['http://proxy:3128', true],
  ['https://user:p%2Fw@proxy/', true],
  ['socks5://proxy:1080', false],
  ['http://user:123/456@proxy', false],
  ['http://user:123#456@proxy', false],
  ['http://proxy:port', false],
])('isProxyUrl(%s) is %s', (url, expected) => {
  expect(isProxyUrl(url)).toBe(expected);
});

import { expect, onTestFinished, test, vi } from 'vitest';

test('a page with HTTPS sends its token to no plaintext address, and warns once (I17)', async () => {
  const fetch = vi.fn<() => Promise<Response>>(async () => Response.json({}));
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  onTestFinished(() => {
    vi.unstubAllGlobals();
    warn.mockRestore();
  });
  vi.stubGlobal('fetch', fetch);
  vi.stubGlobal('location', new URL('https://console.test/'));
  const stored = new Map([['skerry-access-token', 'token']]);
  vi.stubGlobal('sessionStorage', { getItem: (key: string) => stored.get(key) ?? null, removeItem: () => {} });
  const { access } = await import('./access.ts');

  await expect(access.request(new URL('http://node.test/status'), {})).rejects.toThrow('does not use TLS');
  await expect(access.open({ endpoints: ['ws://node.test'] })).rejects.toMatchObject({ code: 'NO_ENDPOINT' });
  expect([fetch.mock.calls.length, warn.mock.calls.length]).toEqual([0, 1]);
  expect((await access.request(new URL('https://node.test/status'), {})).ok).toBe(true);
});

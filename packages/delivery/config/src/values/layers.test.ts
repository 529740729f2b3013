import { SkerryError } from '@skerry/client';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { bindConfig, type Config } from '../binding/config.ts';
import { FakeStore } from '../testing/fake-store.ts';

const prefix = ['shop/default/', 'shop/{region}/'];
const schema = z.strictObject({ port: z.number(), currency: z.string() });
let store: FakeStore;
let config: Pick<Config<unknown>, 'value' | 'problem' | 'onChange' | 'close'> | null;

beforeEach(() => {
  vi.useFakeTimers();
  config = null;
  store = new FakeStore();
  store.set('shop/default/port', '80');
  store.set('shop/default/currency', '"USD"');
  store.set('shop/region-1/currency', '"EUR"');
  store.set('shop/region-2/currency', '"JPY"');
});

afterEach(async () => {
  await config?.close();
  expect(vi.getTimerCount()).toBe(0);
  vi.useRealTimers();
});

async function valueAfter(ms = 0): Promise<unknown> {
  await vi.advanceTimersByTimeAsync(ms);
  return config?.value;
}

test('a later prefix overrides an earlier one, until its key is deleted', async () => {
  config = await bindConfig(store.client, { prefix, schema });
  expect(config.value).toEqual({ port: 80, currency: 'EUR' });
  store.set('shop/default/port', '81');
  store.set('shop/default/currency', '"CAD"');
  expect(await valueAfter()).toEqual({ port: 81, currency: 'EUR' });
  store.set('shop/region-1/currency', null);
  expect(await valueAfter()).toEqual({ port: 81, currency: 'CAD' });
});

test('an overridden value is neither parsed nor reported as a change', async () => {
  config = await bindConfig(store.client, { prefix, schema });
  const onChange = vi.fn<() => void>();
  config.onChange(onChange);
  store.set('shop/default/currency', 'not JSON');
  await valueAfter();
  expect([config.problem, onChange.mock.calls]).toEqual([null, []]);
});

test('the defaults are not delivered before the overrides have arrived', async () => {
  store.stalled = 'shop/region-1/';
  const binding = bindConfig(store.client, { prefix, schema }).catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(3_000);
  expect(await binding).toMatchObject({ name: 'ConfigError', kind: 'unreachable' });
});

test('{region} in a prefix still means the home region during a failover, and changes when the home region changes', async () => {
  config = await bindConfig(store.client, { prefix, schema });
  store.region = 'region-2';
  store.reset();
  expect(await valueAfter(5_000)).toEqual({ port: 80, currency: 'EUR' });
  store.home = 'region-2';
  expect(await valueAfter(1_000)).toEqual({ port: 80, currency: 'JPY' });
  expect(config.problem).toBeNull();
});

test('{region} works in a key and in a single prefix', async () => {
  config = await bindConfig(store.client, { key: 'shop/{region}/currency', schema: z.string() });
  expect(config.value).toBe('EUR');
  await config.close();
  config = await bindConfig(store.client, { prefix: 'shop/{region}/', schema: z.unknown() });
  expect(config.value).toEqual({ currency: 'EUR' });
});

test('all watches restart after a failure', async () => {
  config = await bindConfig(store.client, { prefix, schema });
  store.break(new SkerryError({ code: 'SLOW_CONSUMER' }));
  await valueAfter();
  expect(config.problem).toMatchObject({ kind: 'unreachable', code: 'SLOW_CONSUMER' });
  store.mend();
  store.set('shop/default/port', '81');
  store.set('shop/region-1/currency', '"CHF"');
  expect(await valueAfter(1_000)).toEqual({ port: 81, currency: 'CHF' });
});

test.each([[[]], [['a/', 5]], [5]])('the prefix %j is rejected', async (given) => {
  await expect(bindConfig(store.client, { prefix: given as never, schema })).rejects.toThrow('prefix must be a string');
});

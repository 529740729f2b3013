import { SkerryError } from '@skerry/client';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { bindConfig, type Config } from '../binding/config.ts';
import { Scene } from '../testing/scene.ts';

const prefix = ['shop/default/', 'shop/{region}/'];
const schema = z.strictObject({ port: z.number(), currency: z.string() });
let scene: Scene;
let config: Pick<Config<unknown>, 'value' | 'problem' | 'onChange' | 'close'> | null;

beforeEach(async () => {
  config = null;
  scene = await Scene.start({ hasSouth: true });
  scene.replaceSystemTimers();
  await scene.set('shop/default/port', '80');
  await scene.set('shop/default/currency', '"USD"');
  await scene.set('shop/north/currency', '"EUR"');
  await scene.set('shop/south/currency', '"JPY"');
});

afterEach(async () => {
  await config?.close();
  expect(scene.spy.timers.size).toBe(0);
});

async function valueAfter(ms = 1): Promise<unknown> {
  await scene.cluster.advance(ms);
  return config?.value;
}

describe('in a binding with layers', () => {
  test('a later prefix overrides an earlier one, until its key is deleted', async () => {
    config = await bindConfig(scene.client, { prefix, schema });
    expect(config.value).toEqual({ port: 80, currency: 'EUR' });
    await scene.set('shop/default/port', '81');
    await scene.set('shop/default/currency', '"CAD"');
    expect(await valueAfter()).toEqual({ port: 81, currency: 'EUR' });
    await scene.set('shop/north/currency', null);
    expect(await valueAfter()).toEqual({ port: 81, currency: 'CAD' });
  });

  test('an overridden value is neither parsed nor reported as a change', async () => {
    config = await bindConfig(scene.client, { prefix, schema });
    const onChange = vi.fn<() => void>();
    config.onChange(onChange);
    await scene.set('shop/default/currency', 'not JSON');
    await valueAfter();
    expect([config.problem, onChange.mock.calls]).toEqual([null, []]);
  });

  test('the defaults are not delivered before the overrides have arrived', async () => {
    scene.spy.delayWatchesOf('shop/north/');
    const binding = bindConfig(scene.client, { prefix, schema }).catch((error: unknown) => error);
    await scene.cluster.advance(3_000);
    expect(await binding).toMatchObject({ name: 'ConfigError', kind: 'unreachable' });
  });

  test('{region} in a prefix still means the home region during a failover, and changes when the home region changes', async () => {
    config = await bindConfig(scene.client, { prefix, schema });
    await scene.cluster.converged();
    await scene.failOver();
    expect(await valueAfter(5_000)).toEqual({ port: 80, currency: 'EUR' });
    scene.client.setHome('south');
    expect(await valueAfter(1_000)).toEqual({ port: 80, currency: 'JPY' });
    expect(config.problem).toBeNull();
  });

  test('{region} works in a key and in a single prefix', async () => {
    config = await bindConfig(scene.client, { key: 'shop/{region}/currency', schema: z.string() });
    expect(config.value).toBe('EUR');
    await config.close();
    config = await bindConfig(scene.client, { prefix: 'shop/{region}/', schema: z.unknown() });
    expect(config.value).toEqual({ currency: 'EUR' });
  });

  test('the watch restarts after a failure', async () => {
    config = await bindConfig(scene.client, { prefix, schema });
    scene.spy.failNextBatch(new SkerryError({ code: 'SLOW_CONSUMER' }));
    await scene.set('shop/default/port', '81');
    await valueAfter();
    expect(config.problem).toMatchObject({ kind: 'unreachable', code: 'SLOW_CONSUMER' });
    await scene.set('shop/north/currency', '"CHF"');
    expect(await valueAfter(1_000)).toEqual({ port: 81, currency: 'CHF' });
  });
});

test.each([[[]], [['a/', 5]], [5]])('the prefix %j is rejected', async (given) => {
  await expect(bindConfig(scene.client, { prefix: given as never, schema })).rejects.toThrow('prefix must be a string');
});

import { expect, test } from 'vitest';
import { Scene } from '../testing/scene.ts';
import { storedDigests } from './stored-digests.ts';

const layer = (key: string): { key: string; prefix: boolean }[] => [{ key, prefix: true }];

test('a prefix that the token may read only in part has no digest', async () => {
  const scene = await Scene.start({ rules: [{ prefix: 'p/open/', allow: ['read'] }] });
  await scene.deliver(['p/open/a', '1'], ['p/closed', '2']);
  const digestOf = storedDigests(scene.client);
  expect([await digestOf(layer('p/')), await digestOf(layer('p/open/'))]).toEqual([null, expect.any(String)]);
});

test('no more than 200 layers are read', async () => {
  const digestOf = storedDigests((await Scene.start()).client);
  const digests = await Promise.all(Array.from({ length: 202 }, (_, at) => digestOf(layer(`p/${at % 201}/`))));
  expect(digests.flatMap((digest, at) => (digest === null ? [at] : []))).toEqual([200]);
});

test('a single key of another type than a register has a digest, which follows its value', async () => {
  const { client } = await Scene.start();
  const digests = [];
  for (const amount of [1, 2]) {
    await client.counter('visits').add(amount);
    digests.push(await storedDigests(client)([{ key: 'visits', prefix: false }]));
  }
  expect(new Set(digests.filter((digest) => digest !== null)).size).toBe(2);
});

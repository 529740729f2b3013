import { expect, test } from 'vitest';
import { keys, Scene } from '../testing/scene.ts';

function afterCrash(tolerated: number): Scene {
  const scene = new Scene({ tolerate: { count: tolerated } }).report('canary').report('other').select('canary');
  scene.take(keys.report('canary'), null);
  return scene;
}

test('the last stage selects no other instance for a canary that vanished, until its stop notice arrives', () => {
  const scene = afterCrash(0);
  expect(scene.staff()).toEqual([]);
  expect(scene.stop('canary').staff()).toEqual(['other']);
});

test('the last stage selects another instance for a canary whose disappearance is tolerated', () => {
  expect(afterCrash(1).staff()).toEqual(['other']);
});

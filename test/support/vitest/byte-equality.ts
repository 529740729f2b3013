import { expect } from 'vitest';

/** Vitest compares byte arrays element by element, which takes seconds for large values. Unequal arrays still go to vitest. */
function areSameBytes(a: unknown, b: unknown): true | undefined {
  const areBytes = a instanceof Uint8Array && b instanceof Uint8Array && a.constructor === b.constructor;
  return (areBytes && Buffer.compare(a, b) === 0) || undefined;
}

// This file runs again for each test file that shares a process.
const isAdded = Symbol.for('skerry.byte-equality');
if (!(isAdded in globalThis)) expect.addEqualityTesters([areSameBytes]);
Reflect.set(globalThis, isAdded, true);

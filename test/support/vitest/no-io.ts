import childProcess from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import { afterAll } from 'vitest';

/*
 * Keeps the `*.test.ts` files deterministic: a file fails if its tests open a socket, start a process or create a temporary
 * directory. The calls themselves still succeed. Making them throw would run cleanup hooks after a half-finished
 * setup, and those hooks delete files.
 */
const used = new Set<string>();
const timers: NodeJS.Timeout[] = [];
const restores: (() => void)[] = [];

/** Passes the result of each call of the method to `observer`. */
function observe(owner: object, method: string, observer: (result: unknown) => void): void {
  const original = Reflect.get(owner, method) as (...args: unknown[]) => unknown;
  const observed = new Proxy(original, {
    apply: (target, self, args: unknown[]) => {
      const result = Reflect.apply(target, self, args);
      observer(result);
      return result;
    },
  });
  Reflect.set(owner, method, observed);
  restores.push(() => Reflect.set(owner, method, original));
}

function forbid(owner: object, ...methods: readonly string[]): void {
  for (const method of methods) observe(owner, method, () => used.add(`${method}()`));
}

forbid(net.Server.prototype, 'listen');
forbid(net.Socket.prototype, 'connect');
forbid(childProcess, 'spawn', 'spawnSync', 'fork', 'execFile', 'execFileSync');
forbid(fs, 'mkdtempSync');
forbid(fs.promises, 'mkdtemp');
syncBuiltinESMExports();

for (const method of ['setTimeout', 'setInterval'])
  observe(globalThis, method, (timer) => timers.push(timer as NodeJS.Timeout));

afterAll(() => {
  // Files share a process, and a timer that one leaves behind must not fire in the next.
  for (const timer of timers) clearTimeout(timer);
  for (const restore of restores) restore();
  if (used.size > 0) throw new Error(`${[...used].join(', ')} is real I/O. Rename this file to *.system.test.ts.`);
});

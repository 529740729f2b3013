import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { Readable, Writable } from 'node:stream';
import { chromiumArgs } from '../../support/chromium.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';

interface Message {
  readonly id?: number;
  readonly result?: unknown;
  readonly error?: { readonly message: string };
}

interface Evaluated {
  readonly result: { readonly value: unknown };
  readonly exceptionDetails?: { readonly text: string; readonly exception?: { readonly description?: string } };
}

interface ProcessList {
  readonly processInfo: readonly { readonly id: number; readonly type: string; readonly cpuTime: number }[];
}

/**
 * Chromium with one page, as somebody has it who just looks at it. Tools for tests watch what a page loads, and for that the page's
 * own process keeps all of it, which nearly doubles its memory.
 */
export class PlainBrowser {
  readonly #profile: string = createTestDirectory('chromium');
  readonly #process: ChildProcess;
  readonly #orders: Writable;
  readonly #open = new Map<number, (message: Message) => void>();
  #lastId = 0;
  #session: string | null = null;

  constructor(program: string) {
    const args = ['--headless', '--remote-debugging-pipe', '--no-sandbox', `--user-data-dir=${this.#profile}`];
    const size = ['--window-size=1280,800', '--lang=en-GB'];
    this.#process = spawn(program, [...args, ...size, ...chromiumArgs, 'about:blank'], {
      stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'],
    });
    this.#orders = this.#process.stdio[3] as Writable;
    let rest = '';
    (this.#process.stdio[4] as Readable).setEncoding('utf8').on('data', (data: string) => {
      const messages = (rest + data).split('\0');
      rest = messages.pop() ?? '';
      for (const text of messages) this.#take(JSON.parse(text) as Message);
    });
    this.#process.once('exit', () => {
      for (const answer of this.#open.values()) answer({ error: { message: 'Chromium has ended' } });
    });
  }

  /** Resolves when the page is there, and its program has begun. */
  async goTo(url: string): Promise<void> {
    if (this.#session === null) {
      const { targetId } = await this.#ask<{ readonly targetId: string }>('Target.createTarget', {
        url: 'about:blank',
      });
      const how = { targetId, flatten: true };
      this.#session = (await this.#ask<{ readonly sessionId: string }>('Target.attachToTarget', how)).sessionId;
    }
    const { errorText } = await this.#askPage<{ readonly errorText?: string }>('Page.navigate', { url });
    if (errorText !== undefined) throw new Error(`${url}: ${errorText}`);
  }

  /** Runs a function in the page, which knows nothing but its arguments, and waits for what it promises. */
  async run<Args extends readonly unknown[], T>(code: (...args: Args) => T | Promise<T>, ...args: Args): Promise<T> {
    const expression = `(${code.toString()})(${args.map((arg) => JSON.stringify(arg)).join()})`;
    const options = { expression, awaitPromise: true, returnByValue: true };
    const { result, exceptionDetails: problem } = await this.#askPage<Evaluated>('Runtime.evaluate', options);
    if (problem !== undefined) throw new Error(problem.exception?.description ?? problem.text);
    return result.value as T;
  }

  /** MiB that the page's program has in use once what is not was thrown away. */
  async collectGarbage(): Promise<number> {
    await this.#askPage('HeapProfiler.collectGarbage');
    const { usedSize } = await this.#askPage<{ readonly usedSize: number }>('Runtime.getHeapUsage');
    return usedSize / 2 ** 20;
  }

  /** The process that draws the page and runs its program: the one that works when the page does. */
  async pagePid(): Promise<number> {
    const before = new Map((await this.#processes()).map(({ id, cpuTime }) => [id, cpuTime]));
    await this.run(() => {
      const untilMs = performance.now() + 300;
      while (performance.now() < untilMs);
    });
    const worked = (await this.#processes())
      .map(({ id, cpuTime }) => ({ id, seconds: cpuTime - (before.get(id) ?? 0) }))
      .toSorted((a, b) => b.seconds - a.seconds);
    return worked[0]?.id ?? Number.NaN;
  }

  async close(): Promise<void> {
    if (this.#process.exitCode === null && this.#process.signalCode === null) {
      const ended = once(this.#process, 'exit');
      await this.#ask('Browser.close').catch(() => this.#process.kill('SIGKILL'));
      await ended;
    }
    removeTestDirectory(this.#profile);
  }

  async #processes(): Promise<ProcessList['processInfo']> {
    const { processInfo } = await this.#ask<ProcessList>('SystemInfo.getProcessInfo');
    // The browser's own menus are pages, too, and may have something to do meanwhile.
    const isOwn = (id: number): boolean => readFileSync(`/proc/${id}/cmdline`, 'utf8').includes('--top-chrome-webui');
    return processInfo.filter(({ id, type }) => type === 'renderer' && !isOwn(id));
  }

  #askPage<T>(method: string, params: object = {}): Promise<T> {
    if (this.#session === null) throw new Error('there is no page yet');
    return this.#ask(method, params, { sessionId: this.#session });
  }

  /** The browser, or a part of it. */
  #ask<T>(method: string, params: object = {}, to: object = {}): Promise<T> {
    const id = ++this.#lastId;
    return new Promise((resolve, reject) => {
      this.#open.set(id, ({ result, error }) =>
        error === undefined ? resolve(result as T) : reject(new Error(`${method}: ${error.message}`)),
      );
      this.#orders.write(`${JSON.stringify({ id, method, params, ...to })}\0`);
    });
  }

  #take(message: Message): void {
    if (message.id === undefined) return;
    this.#open.get(message.id)?.(message);
    this.#open.delete(message.id);
  }
}

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import fc from 'fast-check';
import { expect } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { damageNames, damages, type DamageName } from './agent-damage.ts';
import { A, AgentHost, textsIn, versionOf, type Texts } from './agent-host.ts';
import { allocating, diskError, observedDisk } from './faulty-disk.ts';
import { lstatOrNull, statOrNull, targetOrNull } from '../disk.ts';
import type { LayoutName } from '../file-set.ts';

/** From operation number `at` of a step, the agent is dead, or the disk is full, or that one operation fails. */
interface Fault {
  readonly kind: 'kill' | 'full' | 'error';
  readonly at: number;
}

type Action =
  | { readonly kind: 'store' | 'candidate'; readonly texts: Texts }
  | { readonly kind: 'abort' | 'promote' | 'verify' | 'restart' }
  | { readonly kind: 'damage'; readonly name: DamageName };

interface View {
  readonly target: string | null;
  readonly texts: Texts;
  readonly seconds: Readonly<Record<string, number>>;
}

/** A file system in memory makes the many trials several times faster. */
const parent = statOrNull('/dev/shm') === null ? undefined : '/dev/shm';

/** Drives an agent as `followPrefix` does, and looks through its link before each of its file operations. */
class Trial {
  readonly #host: AgentHost;
  /** The values in Skerry, and every version that the agent was ever given. */
  #stored = A;
  #candidate: Texts | null = null;
  readonly #versions: Texts[] = [A];
  /** The version that the follower considers active, or null after a failure. */
  #active: Texts | null = null;
  #isRunning = false;
  #fault: Fault | null = null;
  #operations = 0;
  #view: View = { target: null, texts: {}, seconds: {} };
  /** The agent catches most errors of its file operations, so violations are collected instead of thrown. */
  readonly #violations: string[] = [];
  #wasDamaged = false;

  constructor(layout: LayoutName) {
    let wasSync = false;
    const disk = observedDisk((operation) => {
      if (!wasSync) this.#look();
      wasSync = operation === 'sync';
      const { kind, at } = this.#fault ?? { at: Infinity };
      const index = this.#operations++;
      if (index >= at && (kind === 'kill' || (kind === 'error' && index === at))) throw diskError('EIO');
      if (index >= at && kind === 'full' && allocating.has(operation)) throw diskError('ENOSPC');
    });
    const run = async (path: string): Promise<void> => {
      // The reload counts as an operation, so that the agent can die just before it.
      await disk.sync(path);
      this.#host.loaded.push(textsIn(path));
    };
    const reloader = { prepare: async () => {}, awaitEarlier: async () => false, run };
    this.#host = new AgentHost(createTestDirectory('agent', parent), layout, { disk, reloader });
  }

  static async run(layout: LayoutName, steps: (trial: Trial) => Promise<void>): Promise<void> {
    const trial = new Trial(layout);
    try {
      await trial.step({ kind: 'store', texts: A });
      await steps(trial);
      await trial.#finish();
    } finally {
      trial.#host.stop();
      removeTestDirectory(trial.#host.root);
    }
  }

  /** Returns whether the step got as far as its fault. */
  async step(action: Action, fault: Fault | null = null): Promise<boolean> {
    if (action.kind === 'damage') this.#damage(action.name);
    [this.#fault, this.#operations] = [fault, 0];
    const isReached = (): boolean => fault !== null && this.#operations > fault.at;
    try {
      await this.#act(action);
    } catch (error) {
      if (!isReached()) throw error;
      [this.#active, this.#candidate] = [null, null];
    }
    if (isReached() && fault?.kind === 'kill') this.#isRunning = false;
    this.#look();
    expect(this.#violations).toEqual([]);
    return isReached();
  }

  async #act(action: Action): Promise<void> {
    if (action.kind === 'damage') return;
    if (action.kind === 'store') this.#stored = action.texts;
    if (action.kind === 'promote') this.#stored = this.#candidate ?? this.#stored;
    if (action.kind === 'abort' || action.kind === 'promote') this.#candidate = null;
    if ('texts' in action) this.#versions.push(action.texts);
    if (action.kind === 'restart' || !this.#isRunning) await this.#start();
    const { installer } = this.#host;
    if (action.kind === 'verify' && this.#active !== null && (await installer.verify()) !== null) this.#active = null;
    if (this.#candidate === null) await this.#activate(this.#stored, null);
    await installer.keep(versionOf(this.#stored, { memory: `${this.#versions.length}` }));
    if (action.kind === 'candidate') this.#candidate = action.texts;
    if (this.#candidate !== null) await this.#activate(this.#candidate, 'r1');
  }

  async #start(): Promise<void> {
    const { dir, layout } = this.#host;
    // A starting agent refuses a --dir that looks like somebody else's, and its operator moves that away.
    if (layout === 'link' && lstatOrNull(dir) !== null && targetOrNull(dir)?.startsWith('.shop') !== true) {
      removeTestDirectory(dir);
      this.#view = this.#currentView();
    }
    [this.#isRunning, this.#active, this.#candidate] = [false, null, null];
    const { initial } = await this.#host.start();
    this.#isRunning = true;
    if (initial !== undefined)
      this.#active = Object.fromEntries([...initial].map(([path, bytes]) => [path, String(bytes)]));
  }

  async #activate(texts: Texts, rollout: string | null): Promise<void> {
    if (isDeepStrictEqual(texts, this.#active)) return;
    await this.#host.installer.check(versionOf(texts, { rollout }), new AbortController().signal);
    await this.#host.installer.activate(versionOf(texts, { rollout }));
    this.#active = texts;
  }

  #damage(name: DamageName): void {
    const host = this.#host;
    // An edit needs its file; otherwise it would add one.
    const hasFiles = ['main', 'common', 'sub/extra'].every((path) => statOrNull(join(host.dir, path))?.isFile());
    if (!hasFiles || (name === 'a deleted lock' && lstatOrNull(join(host.statePath, 'LOCK')) === null)) return;
    if (name === 'a damaged record' && lstatOrNull(host.statePath) === null) return;
    const before = host.content();
    damages[name](host);
    this.#wasDamaged = true;
    this.#view = this.#currentView();
    // The application may read the damage, for example at its own restart.
    if (statOrNull(host.dir) !== null && !isDeepStrictEqual(host.content(), before)) host.loaded.push(host.content());
  }

  #currentView(): View {
    const { linkPath } = this.#host;
    const texts = statOrNull(linkPath) === null ? {} : textsIn(linkPath);
    const secondOf = (path: string): number => Math.floor((statOrNull(join(linkPath, path))?.mtimeMs ?? 0) / 1_000);
    const seconds = Object.fromEntries(Object.keys(texts).map((path) => [path, secondOf(path)]));
    return { target: targetOrNull(linkPath), texts, seconds };
  }

  /** The visible files change only with the link, and then to a whole version in which each changed file is newer. */
  #look(): void {
    const [before, now] = [this.#view, this.#currentView()];
    this.#view = now;
    if (isDeepStrictEqual(before.texts, now.texts) || (this.#wasDamaged && now.target === null)) return;
    const report = (problem: string): unknown => this.#violations.push(`${problem}: ${JSON.stringify([before, now])}`);
    if (before.target === now.target) report('files changed without a switch');
    // The last resort for leaving a candidate accepts an edit.
    const shown = Object.entries(now.texts);
    const fits = (version: Texts): boolean =>
      shown.length === Object.keys(version).length &&
      shown.every(([path, text]) => text === version[path] || (path in version && text.startsWith('#')));
    if (!this.#versions.some(fits)) report('a partial version is visible');
    for (const [path, text] of shown)
      if (text !== before.texts[path] && (now.seconds[path] ?? 0) <= (before.seconds[path] ?? 0))
        report(`${path} changed without a later time`);
  }

  /** Once the faults have ended, the application runs the stored files, and a restart finds nothing to do. */
  async #finish(): Promise<void> {
    const host = this.#host;
    await this.step({ kind: 'abort' });
    await this.step({ kind: 'verify' });
    expect([host.content(), host.loaded.at(-1), await host.installer.verify()]).toEqual([
      this.#stored,
      this.#stored,
      null,
    ]);
    const [reloads, target] = [host.loaded.length, targetOrNull(host.linkPath)];
    expect((await host.start()).initial).toEqual(versionOf(this.#stored).values);
    expect([host.loaded.length, targetOrNull(host.linkPath)]).toEqual([reloads, target]);
    expect(readdirSync(join(host.statePath, 'versions'))).toHaveLength(host.layout === 'link' ? 1 : 0);
  }
}

const letter = fc.constantFrom('A', 'B', 'C');
/** The name `either` is a file in some versions and a directory in others. */
const texts = fc
  .record({ main: letter, extra: letter, optional: fc.constantFrom('more', 'either', 'either/below', 'sub/deep/more') })
  .map(({ main, extra, optional }): Texts => ({ main, 'sub/extra': extra, common: 'same', [optional]: main }));
const action = fc.oneof(
  fc.record({ kind: fc.constantFrom('store' as const, 'candidate' as const), texts }),
  fc.record({ kind: fc.constantFrom(...(['abort', 'promote', 'verify', 'restart'] as const)) }),
  fc.record({ kind: fc.constant('damage' as const), name: fc.constantFrom(...damageNames) }),
);
const faultKinds = ['kill', 'full', 'error'] as const;
const fault = fc.option(fc.record({ kind: fc.constantFrom(...faultKinds), at: fc.noBias(fc.nat(70)) }), { freq: 3 });

/** Runs random versions, candidates, damage, failed writes and kills. */
export function runRandomTrials(layout: LayoutName, numRuns: number): Promise<void> {
  const property = fc.asyncProperty(fc.array(fc.tuple(action, fault), { maxLength: 12, size: 'max' }), (steps) =>
    Trial.run(layout, async (trial) => {
      for (const step of steps) await trial.step(...step);
    }),
  );
  return fc.assert(property, { numRuns });
}

export interface Scenario {
  readonly before?: Action;
  readonly killed: Action;
  readonly after?: Action;
}

/** Runs the scenario once for each file operation of its killed action. Resolves to the number of runs. */
export async function killAtEachOperation(layout: LayoutName, { before, killed, after }: Scenario): Promise<number> {
  let at = 0;
  for (let isReached = true; isReached; at++) {
    await Trial.run(layout, async (trial) => {
      if (before !== undefined) await trial.step(before);
      isReached = await trial.step(killed, { kind: 'kill', at });
      if (after !== undefined) await trial.step(after);
    });
  }
  return at;
}

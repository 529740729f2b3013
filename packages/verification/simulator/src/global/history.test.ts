import { describe, expect, it } from 'vitest';
import { drawPlan } from '../options.ts';
import { System } from '../system.ts';
import { History, type Result, type Write, type WriteInput } from './history.ts';

const key = 'global/k';
const create = (newValue: string): WriteInput => ({ op: 'cas', oldValue: null, newValue });
const set = (value: string | null): WriteInput => ({ op: 'write', value });
const applied = (version: string | null): Result => ({ outcome: 'applied', version });

/** Records calls that follow each other, all before any clock has reached a deadline above 0. */
class Script {
  readonly history = new History(new System(drawPlan(1, ['global']), { sink: null, position: () => 0 }));

  write(input: WriteInput, result: Result | null, deadlineMs: number | null = null): Write {
    const write = this.history.begin({ key, process: 'r1', input, deadlineMs });
    if (result !== null) this.history.end(write, result);
    return write;
  }

  read(kind: 'global' | 'majority' | 'local', value: string | null, version: string | null = null): void {
    this.history.read(kind, { key, process: 'r2', callAt: this.history.now(), value, version });
  }

  verdict({ untilMs = Infinity, convergedAt = 1_000 } = {}): string {
    this.history.judge({ untilMs, convergedAt, reachedAtMs: (wallMs) => (wallMs > 0 ? Infinity : 0) });
    return this.history.violations.map(({ message }) => message).join('\n');
  }
}

describe('the history of global calls', () => {
  it('rejects two winners of one name, unless the guarantee was void by then', () => {
    for (const isVoid of [false, true]) {
      const script = new Script();
      script.write(create('a'), applied('1'));
      const untilMs = isVoid ? script.history.now() : Infinity;
      script.write(create('b'), applied('2'));
      expect(script.verdict({ untilMs })).toMatch(isVoid ? /^$/ : /not linearizable/);
    }
  });

  it('lets a value vanish only after its deadline, and never return', () => {
    const verdictOf = (deadlineMs: number, reads: readonly (string | null)[]): string => {
      const script = new Script();
      script.write(set('a'), applied('1'), deadlineMs);
      for (const value of reads) script.read('global', value);
      return script.verdict();
    };
    expect(verdictOf(0, ['a', null])).toBe('');
    expect(verdictOf(5, ['a', null])).toContain('not linearizable');
    expect(verdictOf(0, [null, 'a'])).toContain('not linearizable');
  });

  it('rejects a shown value whose write was not applied, or was applied twice', () => {
    const script = new Script();
    script.write(set('a'), { outcome: 'notApplied' });
    script.read('local', 'a');
    script.write(set('b'), applied('1'));
    script.read('local', 'b', '2');
    expect(script.verdict()).toMatch(/which is notApplied\n.*took effect twice/);
  });

  it('rejects two outcomes of one write', () => {
    const script = new Script();
    script.history.end(script.write(set(null), applied(null)), { outcome: 'notApplied' });
    expect(script.verdict()).toContain('and then as');
  });

  it('accepts an outcome without its fields, but not with other fields', () => {
    const script = new Script();
    const write = script.write(set('a'), { outcome: 'applied' });
    script.history.end(write, applied('1'));
    script.history.end(write, { outcome: 'applied' });
    expect(script.verdict()).toBe('');
    script.history.end(write, applied('2'));
    expect(script.verdict()).toContain('and then as');
  });

  it('lets a majority read miss a write that named no regions, but not a global read', () => {
    for (const kind of ['majority', 'global'] as const) {
      const script = new Script();
      const write = script.history.begin({ key, process: 'r1', input: create('a'), deadlineMs: null, isFast: true });
      script.history.end(write, applied('1'));
      script.read(kind, null);
      expect(script.verdict()).toMatch(kind === 'majority' ? /^$/ : /not linearizable/);
    }
  });

  it('requires an undecided write to have taken effect if a region showed it', () => {
    const script = new Script();
    script.write(set('a'), null);
    script.read('local', 'a');
    const convergedAt = script.history.now();
    script.read('global', null);
    expect(script.verdict({ convergedAt })).toContain('not linearizable');
  });

  it('lets majority reads disagree on an undecided write, but not miss an acknowledged one', () => {
    const verdictOf = (next: string | null, result: Result | null, last: string | null): string => {
      const script = new Script();
      script.write(set('a'), applied('1'));
      script.write(set(next), result);
      script.read('majority', next);
      script.read('majority', last);
      return script.verdict();
    };
    expect(verdictOf('b', null, 'a')).toBe('');
    expect(verdictOf('b', applied('2'), 'a')).toContain('missed');
    expect(verdictOf(null, applied(null), 'a')).toContain('missed');
    expect(verdictOf('b', null, null)).toContain('missed');
  });
});

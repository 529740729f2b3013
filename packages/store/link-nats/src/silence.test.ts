import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { watchSilence } from './silence.ts';

describe('watchSilence', () => {
  const onSilence = vi.fn<() => void>();

  beforeEach(() => {
    onSilence.mockClear();
    vi.useFakeTimers();
  });
  afterEach(() => void vi.useRealTimers());

  it('calls onSilence once, after the time limit', () => {
    watchSilence({ limitMs: () => 1000, onSilence });
    vi.advanceTimersByTime(990);
    expect(onSilence).not.toHaveBeenCalled();
    vi.advanceTimersByTime(20);
    expect([onSilence.mock.calls.length, vi.getTimerCount()]).toEqual([1, 0]);
  });

  it('restarts the wait when bytes arrive', () => {
    let bytes = 0;
    watchSilence({ limitMs: () => 1000, received: () => bytes, onSilence });
    for (; bytes < 10; bytes++) vi.advanceTimersByTime(900);
    expect(onSilence).not.toHaveBeenCalled();
    vi.advanceTimersByTime(1300);
    expect(onSilence).toHaveBeenCalledOnce();
  });

  it('leaves no timer when it is cancelled', () => {
    const cancel = watchSilence({ limitMs: () => 1000, onSilence });
    vi.advanceTimersByTime(750);
    cancel();
    expect(vi.getTimerCount()).toBe(0);
  });
});

/** One `sh` block of a tutorial. */
export interface Step {
  /** The text between the previous step and this block. */
  readonly introduction: string;
  readonly script: string;
  /** The exit code that the introduction specifies, or 0. */
  readonly code: number;
  /** The sample output of all commands, if the step shows any. */
  readonly output: string | undefined;
}

export function stepsOf(page: string): Step[] {
  return [...page.matchAll(/(.*?)```sh\n(.*?)```(?:\s*```text\n(.*?)```)?/gs)].map(
    ([, introduction = '', script = '', output]) => ({
      introduction,
      script,
      code: Number(/exits\s+with\s+code\s+(\d)/.exec(introduction)?.[1] ?? 0),
      output,
    }),
  );
}

/** On a busy machine, a region counts as down for a moment, of which a write warns, and a slow command says what it waits for. */
export function withoutDelayNotices(printed: string): string {
  return printed.replaceAll(/^(Warning: .* unreachable from here, and gets? this change only|Waiting:) .*\n/gm, '');
}

/** Matches sample output regardless of spacing. `…` matches any text. */
export function patternOf(output: string): RegExp {
  const literal = output.trim().replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`);
  return new RegExp(`^${literal.replaceAll(/\s+/g, String.raw`\s+`).replaceAll('…', '.*')}\n$`, 's');
}

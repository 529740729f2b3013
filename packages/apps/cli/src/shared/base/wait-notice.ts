/** The part of a terminal that shows notices. */
interface ErrorOutput {
  readonly err: (text: string) => void;
  readonly errIsTty: boolean;
}

/** A command explains a wait of more than five seconds. The margin lets a timeout of five seconds report itself. */
export const noticeAfterMs = 5_500;

/** Tells the user what the command waits for. `reason` must be safe to print. */
export function printWait(terminal: ErrorOutput, reason: string): void {
  // A progress line may be open.
  terminal.err(`${terminal.errIsTty ? '\r\u001b[K' : ''}Waiting: ${reason}\n`);
}

/** Prints the current `reason` once if `work` takes long. It is for a command that polls, and so has no slow call. */
export async function explainingWait<Result>(
  terminal: ErrorOutput,
  reason: () => string,
  work: Promise<Result>,
): Promise<Result> {
  const timer = setTimeout(() => printWait(terminal, reason()), noticeAfterMs);
  try {
    return await work;
  } finally {
    clearTimeout(timer);
  }
}

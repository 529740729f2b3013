/**
 * Returns the signal that stops a node. Normally that is the user's interrupt. Under a supervisor, detected by its IPC
 * channel, the node stops on SIGTERM or when the supervisor exits. It then ignores Ctrl-C, because the supervisor
 * receives that too and stops its nodes in order.
 */
export function stopSignal(interrupted: AbortSignal): AbortSignal {
  if (process.channel === undefined) return interrupted;
  const abort = new AbortController();
  const stop = (): void => {
    abort.abort();
  };
  process.on('SIGTERM', stop);
  process.on('disconnect', stop);
  // Listening on the channel would keep the process alive after the node has stopped.
  process.channel?.unref();
  // A SIGTERM that arrived while the settings were read has reached only `interrupted`.
  if (!process.connected || interrupted.aborted) stop();
  return abort.signal;
}

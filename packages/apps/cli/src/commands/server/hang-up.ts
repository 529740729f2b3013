import { closeSync, openSync } from 'node:fs';

/**
 * Handles both meanings of SIGHUP: a supervisor requests a reload of the settings (`reload`), or the controlling
 * terminal has closed (`gone`). Returns a function that removes the handler.
 */
export function onHangUp({ reload, gone }: { readonly reload: () => void; readonly gone: () => void }): () => void {
  const hadTerminal = hasTerminal();
  const listener = (): void => {
    if (hadTerminal && !hasTerminal()) gone();
    else reload();
  };
  process.on('SIGHUP', listener);
  return () => process.off('SIGHUP', listener);
}

/**
 * Keeps SIGHUP from ending a starting node, and passes it on to the next listener that is added. It communicates through
 * `process`, because it runs before the node's bundle is loaded and shares no module with it.
 */
export function holdHangUp(): void {
  let isPending = false;
  const release = onHangUp({
    reload: () => (isPending = true),
    gone: () => process.kill(process.pid, 'SIGTERM'),
  });
  const handOver = (event: string | symbol): void => {
    if (event !== 'SIGHUP') return;
    process.off('newListener', handOver);
    // The new listener is added after this event. Without any listener, the signal would end the process.
    queueMicrotask(() => {
      release();
      if (isPending) process.emit('SIGHUP', 'SIGHUP');
    });
  };
  process.on('newListener', handOver);
}

function hasTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'));
    return true;
  } catch {
    return false;
  }
}

import { isatty } from 'node:tty';

/**
 * After Ctrl-C, a shell abandons its script only if the command has died of SIGINT. Any exit code, even 130, tells it
 * that the command has dealt with the signal.
 */
export function watchCtrlC(): { readonly passOnAtExit: () => void } {
  let isReceived = false;
  process.on('SIGINT', () => {
    isReceived = true;
  });
  return {
    passOnAtExit: () => {
      process.once('exit', () => {
        if (!isReceived) return;
        // Without a listener, the signal has its default effect.
        process.removeAllListeners('SIGINT');
        process.kill(process.pid, 'SIGINT');
      });
    },
  };
}

/** True if a standard stream is a terminal. */
export function hasTerminal(): boolean {
  return [0, 1, 2].some((descriptor) => isatty(descriptor));
}

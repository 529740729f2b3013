import type { InstanceStatus } from '@skerry/config';
import { describeVersion } from './installer.ts';
import type { Log } from './log.ts';

/** Logs the changes of the instance's status. */
export class StatusLog {
  readonly #log: Log;
  #lastLine = '';
  #hasSlot = false;

  constructor(log: Log) {
    this.#log = log;
  }

  write(status: InstanceStatus): void {
    const { version, state, reason, note, starting } = status;
    const hasSlot = status.hasSlot === true;
    if (hasSlot !== this.#hasSlot)
      this.#log('slot', hasSlot ? 'took a slot to restart' : 'released the slot', { hasSlot });
    this.#hasSlot = hasSlot;
    const remarks = [reason, note].filter((one) => one !== null).join('; ');
    const remark = remarks || (starting === true ? 'a start or restart is in progress' : null);
    const line = `${describeVersion(status)}: ${state}${remark === null ? '' : `: ${remark}`}`;
    if (line !== this.#lastLine && (version !== null || reason !== null)) this.#log('state', line, status);
    this.#lastLine = line;
  }
}

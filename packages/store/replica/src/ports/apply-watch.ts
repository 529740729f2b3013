import type { PartitionId } from '@skerry/base';

/**
 * Observes the application of each log entry. A replica cannot notice by itself that an entry never finishes or ends the
 * process, so the server does that through this interface (I35).
 */
export interface ApplyWatch {
  /** Returns false if earlier processes died twice in this entry. The replica then halts before it, and does not call `leave`. */
  enter(partition: PartitionId, index: number): boolean;
  /** Called when the entry has been applied or has thrown. */
  leave(): void;
}

import { isClientId, isName, type ClientId, type RegionId } from '@skerry/base';

/** The write that a ticket stands for. */
export interface Ticket {
  readonly region: RegionId;
  readonly partition: number;
  readonly client: ClientId;
  readonly sequence: number;
  /**
   * Marks an acknowledgement. `sequence` is then an unused number, and resolving the ticket discards the stored results
   * of all lower numbers, which the client has received.
   */
  readonly acknowledges?: true;
}

/**
 * Formats the ticket of an undecided write as `REGION:PARTITION:CLIENT:SEQUENCE`. The client builds the ticket itself
 * if the connection closed before a node could return one. Nodes use the same format.
 */
export function ticketText({ region, partition, client, sequence, acknowledges }: Ticket): string {
  return `${region}:${partition}:${client}:${sequence}${acknowledges === true ? ':ack' : ''}`;
}

/** Parses the output of {@link ticketText}. Returns null for any other text. */
export function parseTicket(text: string): Ticket | null {
  const match = /^([^:]+):(0|[1-9][0-9]{0,4}):([0-9a-f]{32}):([1-9][0-9]{0,15})(:ack)?$/.exec(text);
  if (match === null) return null;
  const [, region, partition, client, sequence] = match as unknown as [string, string, string, string, string];
  if (!isName(region) || !isClientId(client) || !Number.isSafeInteger(Number(sequence))) return null;
  const ticket = { region: region as RegionId, partition: Number(partition), client, sequence: Number(sequence) };
  return match[5] === undefined ? ticket : { ...ticket, acknowledges: true };
}

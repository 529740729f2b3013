import { parseReceipt, parseTicket } from '@skerry/api';
import type { RegionId } from '@skerry/base';
import { dotToText, stampToText, type Dot, type Stamp } from '@skerry/crdt';
import type { CommandId } from '../retries/command-id.ts';
import { fromClientForm, rankOf, toClientForm, type Slice } from '../splits/slice.ts';

/** Formats the receipt of the quorum-less write `dot` in the hash range `slice`, as `parseReceipt` reads it. */
export function formatReceipt(
  { region, partitionCount: roots }: { readonly region: RegionId; readonly partitionCount: number },
  slice: Slice,
  dot: Dot,
): string {
  return `${region}:${slice.id % roots}:${dotToText(toClientForm.dot(dot, rankOf(slice, roots)))}`;
}

/** Parses a receipt. Returns null if it is malformed or belongs to another region. */
export function parseLocalReceipt(
  text: string,
  region: RegionId,
  partitionCount: number,
): { slice: Slice; dot: Dot; dotText: string } | null {
  const receipt = parseReceipt(text);
  if (receipt?.region !== region || receipt.partition >= partitionCount) return null;
  const dot = fromClientForm.dot(receipt.dot);
  return { slice: fromClientForm.slice(receipt.dot, receipt.partition, partitionCount), dot, dotText: dotToText(dot) };
}

/** Parses a ticket. Returns null if it is malformed or belongs to another region. */
export function parseLocalTicket(
  text: string,
  region: RegionId,
  partitionCount: number,
): { partition: number; id: CommandId } | null {
  const ticket = parseTicket(text);
  if (ticket?.region !== region || ticket.partition >= partitionCount) return null;
  const { partition, client, sequence, acknowledges } = ticket;
  return { partition, id: { client, sequence, answeredBelow: acknowledges === true ? sequence : 0 } };
}

/** The version string that users see for a timestamp. */
export function versionOf(stamp: Stamp | null): string | null {
  return stamp === null ? null : stampToText(stamp);
}

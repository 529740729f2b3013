import { contentBytes, programResultBytes, type Answer, type ValueView } from '@skerry/protocol';

/** The approximate size of a message, excluding its keys and values. */
const overheadBytes = 64;

/** Estimates the encoded size of a response. The result is used only for limits, so it need not be exact. */
export function answerBytes(answer: Answer): number {
  switch (answer.kind) {
    case 'key':
      return overheadBytes + (answer.value?.length ?? 0) + contentBytes(answer.view);
    case 'range':
      return (
        entriesBytes(answer.entries) +
        entriesBytes(answer.entries.map(({ current }) => ({ key: '', value: current?.value ?? null })))
      );
    case 'list':
    case 'history':
      return entriesBytes(answer.entries);
    case 'program':
      return overheadBytes + programResultBytes(answer);
    case 'txn':
      return entriesBytes(answer.results);
    case 'watch':
      return entriesBytes(answer.events);
    case 'changes':
      return entriesBytes(answer.events) + entriesBytes(answer.events.flatMap(({ previous }) => previous ?? []));
    case 'conflicts':
      return answer.entries.reduce(
        (bytes, { key, loser, winner }) =>
          bytes + key.length + contentBytes(loser) + contentBytes(winner) + 2 * overheadBytes,
        overheadBytes,
      );
    case 'validation':
      return answer.results.reduce((bytes, { violations }) => bytes + (1 + 4 * violations.length) * overheadBytes, 0);
    case 'regions':
      return answer.regions.reduce(
        (bytes, { nodes, partitions }) => bytes + (1 + 4 * nodes.length + partitions.length) * overheadBytes,
        overheadBytes,
      );
    default:
      return overheadBytes;
  }
}

interface Entry {
  readonly key: string;
  readonly value: Uint8Array | null;
  readonly view?: ValueView;
}

function entriesBytes(entries: readonly Entry[]): number {
  let bytes = overheadBytes;
  for (const { key, value, view } of entries)
    bytes += key.length + (value?.length ?? 0) + contentBytes(view) + overheadBytes;
  return bytes;
}

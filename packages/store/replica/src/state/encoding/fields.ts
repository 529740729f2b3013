import {
  DecodeError,
  isClientId,
  isName,
  nodeId,
  regionId,
  type ByteReader,
  type ClientId,
  type NodeId,
  type RegionId,
} from '@skerry/base';

/**
 * The last client ID decoded. A client's commands are mostly consecutive, and reusing one string makes comparisons
 * fast.
 */
let lastClient: ClientId | null = null;

export function readClient(reader: ByteReader): ClientId {
  if (lastClient !== null && reader.skipText(lastClient)) return lastClient;
  const text = reader.text();
  if (!isClientId(text)) throw new DecodeError('not a client id');
  lastClient = text;
  return text;
}

export function readNode(reader: ByteReader): NodeId {
  const text = reader.text();
  if (!isName(text)) throw new DecodeError('not a node name');
  return nodeId(text);
}

export function readRegion(reader: ByteReader): RegionId {
  const text = reader.text();
  if (!isName(text)) throw new DecodeError('not a region name');
  return regionId(text);
}

export function readList<T>(reader: ByteReader, read: (reader: ByteReader) => T): T[] {
  const count = reader.count();
  // Most lists have one item, and the first `push` would allocate room for 17.
  if (count === 1) return [read(reader)];
  const list: T[] = [];
  for (let left = count; left > 0; left--) list.push(read(reader));
  return list;
}

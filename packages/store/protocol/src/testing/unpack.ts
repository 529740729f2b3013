import { WireReader, type Wire } from '../wire/message-pack.ts';

/** Decodes one MessagePack value that fills `bytes`. */
export function unpackWire(bytes: Uint8Array): Wire {
  const reader = new WireReader(bytes);
  const value = reader.value(0);
  reader.end();
  return value;
}

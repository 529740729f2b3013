import { errorCode, Http2Error, payloadBytesMax, windowBytesMax } from './frames.ts';
import { headerBytesMax } from './hpack.ts';

const setting = {
  headerTableSize: 1,
  enablePush: 2,
  streamsMax: 3,
  initialWindow: 4,
  frameSize: 5,
  headerListMax: 6,
} as const;
const settingBytes = 6;

/** What the server needs from a client's SETTINGS frame. */
export interface ClientSettings {
  readonly hasHeaderTableSize: boolean;
  readonly initialWindow: number | null;
}

export function encodeServerSettings(streamsMax: number): Buffer {
  const payload = Buffer.alloc(2 * settingBytes);
  payload.writeUInt32BE(streamsMax, payload.writeUInt16BE(setting.streamsMax, 0));
  payload.writeUInt32BE(headerBytesMax, payload.writeUInt16BE(setting.headerListMax, settingBytes));
  return payload;
}

export function decodeClientSettings(payload: Buffer): ClientSettings {
  if (payload.length % settingBytes !== 0) throw new Http2Error(errorCode.frameSize, 'a setting is truncated');
  let hasHeaderTableSize = false;
  let initialWindow: number | null = null;
  for (let at = 0; at < payload.length; at += settingBytes) {
    const [id, value] = [payload.readUInt16BE(at), payload.readUInt32BE(at + 2)];
    const invalid = (code: number): Error => new Http2Error(code, `setting ${id} cannot be ${value}`);
    if (id === setting.enablePush && value > 1) throw invalid(errorCode.protocol);
    if (id === setting.frameSize && (value < payloadBytesMax || value >= 2 ** 24)) throw invalid(errorCode.protocol);
    if (id === setting.initialWindow && value > windowBytesMax) throw invalid(errorCode.flowControl);
    if (id === setting.initialWindow) initialWindow = value;
    if (id === setting.headerTableSize) hasHeaderTableSize = true;
  }
  return { hasHeaderTableSize, initialWindow };
}

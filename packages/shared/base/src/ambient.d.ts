/**
 * Declares the text codecs, base64 and the URL parser, which both Node and browsers provide. They are deterministic and do no
 * I/O, so the platform-independent packages may use them. No other host API is declared here.
 */
declare class TextEncoder {
  encode(text: string): Uint8Array<ArrayBuffer>;
  encodeInto(text: string, into: Uint8Array): { read: number; written: number };
}
declare class TextDecoder {
  constructor(label?: string, options?: { fatal?: boolean; ignoreBOM?: boolean });
  decode(bytes: Uint8Array): string;
}
declare class URL {
  constructor(text: string);
  readonly protocol: string;
}
declare function atob(text: string): string;
declare function btoa(text: string): string;

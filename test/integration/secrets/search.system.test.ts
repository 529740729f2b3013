import { deflateSync, gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { compress } from '../../../packages/store/storage-lmdb/src/compression.ts';
import { search } from './search.ts';

const texts = { present: 'Xq7vLm2RtZp9Kc4WbN8sHd3F', absent: 'Jy6gTe1UaV5oMi0PwB2nCr8D' };
/** The repetitions make a compressor encode the text instead of storing it. */
const file = Buffer.from(`${'retries: 3\n'.repeat(900)}password: ${texts.present}\n`);

const base64 = (bytes: Buffer): string => bytes.toString('base64');
const escaped = (text: string): string => text.replaceAll(/./gs, (one) => `\\u00${Buffer.from(one).toString('hex')}`);

const encodings: Record<string, Uint8Array | string> = {
  ...Object.fromEntries(
    [0, 1, 2, 3].map((count) => [`base64 after ${count} letters`, 'k'.repeat(count) + base64(file)]),
  ),
  'base64 in lines': base64(file).replaceAll(/.{8}/g, '$&\n'),
  'base64 in lines in JSON': JSON.stringify(base64(file).replaceAll(/.{8}/g, '$&\n')),
  'hex after a digit': `7${file.toString('hex')}`,
  'JSON escapes': escaped(texts.present),
  gzip: gzipSync(file),
  'base64 of zlib in gzip': gzipSync(JSON.stringify({ memory: base64(deflateSync(file)) })),
  'a compressed record': compress('s/0/0/k/db.yaml', file) ?? '',
  'a truncated cell': `${texts.present.slice(0, 15)}…`,
};

test.each(Object.entries(encodings))(
  'the search for leaked secrets finds a text that is encoded as %s and surrounded by other bytes',
  (_, encoded) => {
    const content = Buffer.concat([Buffer.of(1, 2, 3), Buffer.from(encoded), Buffer.of(4, 5, 6)]);
    expect(content.includes(texts.present)).toBe(false);
    expect(search([content], texts)).toEqual(['present']);
  },
);

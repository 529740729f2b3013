import fc from 'fast-check';
import { replicaId, utf8Encode } from '../../packages/shared/base/src/index.ts';
import { parseHistory, HistoryError } from '../../packages/verification/checkers/src/index.ts';
import { EnvironmentError, readEnvironment } from '../../packages/delivery/delivery/src/environment.ts';
import {
  helloHeader,
  linkProtocolVersion,
  readHello as readLinkHello,
} from '../../packages/store/link-direct/src/hello.ts';
import { checkMessage, encodeMessage, framesOf } from '../../packages/store/link-direct/src/framing.ts';
import { parsePong } from '../../packages/store/link-nats/src/frames/contact.ts';
import { decodeClientFrame, decodeServerFrame, encodeFrame } from '../../packages/store/protocol/src/wire/codec.ts';
import { ProtocolError } from '../../packages/store/protocol/src/wire/protocol-error.ts';
import { parseReceipt } from '../../packages/store/api/src/receipt.ts';
import { clientMessages, serverMessages } from '../../packages/store/protocol/src/testing/arbitraries.ts';
import { parseTicket } from '../../packages/store/api/src/ticket.ts';
import { packWire, type Wire } from '../../packages/store/protocol/src/wire/message-pack.ts';
import { decodePosition } from '../../packages/store/recipes/src/position.ts';
import { ConfigError, loadConfig } from '../../packages/apps/server/src/config/config.ts';
import { CausalToken } from '../../packages/apps/server/src/http/causal-token.ts';
import { HttpError } from '../../packages/apps/server/src/http/problem.ts';
import { peerProtocolVersion, readHello as readPeerHello } from '../../packages/apps/server/src/peers/handshake.ts';
import { decodeValue, encodeKey, encodeValue } from '../../packages/store/storage-lmdb/src/record.ts';
import { StorageCorruptError } from '../../packages/store/replica/src/index.ts';
import { mutateTree } from './lib/mutate.ts';
import { isDecodeError, ofBytes, ofText, type Target } from './lib/target.ts';
import { unpackWire } from '../../packages/store/protocol/src/testing/unpack.ts';

const isProtocolError = (error: unknown): boolean => error instanceof ProtocolError;
const never = (): boolean => false;

/** Frames of clients and servers, hellos, configuration, and the texts that callers hand back. */
export function edgeTargets(): Target[] {
  const clientFrames = fc
    .sample(clientMessages, { numRuns: 60, seed: 1 })
    .map((message) => Uint8Array.from(encodeFrame([message])));
  const serverFrames = fc
    .sample(serverMessages, { numRuns: 60, seed: 1 })
    .map((message) => Uint8Array.from(encodeFrame([message])));
  const storedKey = encodeKey('s/0000/0/k/a');
  return [
    ofBytes('client frame', clientFrames, (bytes) => decodeClientFrame(bytes), isProtocolError),
    ofBytes('server frame', serverFrames, (bytes) => decodeServerFrame(bytes), isProtocolError),
    ofWire('client message', clientFrames, (bytes) => decodeClientFrame(bytes)),
    ofWire('server message', serverFrames, (bytes) => decodeServerFrame(bytes)),
    ofBytes('message of a direct link', [encodeMessage([utf8Encode('one'), utf8Encode('two')], 6)], (bytes) => {
      const message = Buffer.from(bytes);
      checkMessage(message);
      return [...framesOf(message)];
    }),
    ofBytes(
      'stored record',
      [encodeValue(storedKey, utf8Encode('payload'))],
      (bytes) => decodeValue(storedKey, bytes),
      (error) => error instanceof StorageCorruptError,
    ),
    ...dotenvTargets(),
    ...textTargets(),
    ...jsonTargets(),
  ];
}

/** An accepted file must fit into an environment, and no error may quote a value. */
function dotenvTargets(): Target[] {
  const samples = [
    '# note\nA=hunter2\nexport B="hunter2\\nb" \n\nC=\'hunter2 # $D\'\n',
    '\uFEFFdb.url=hunter2=é\r\n  E=\r\n',
  ];
  const read = (bytes: Uint8Array): void => {
    for (const [name, value] of readEnvironment([['app.env', bytes]]))
      if (!/^[^=\0]+$/.test(name) || value.includes('\0')) throw new Error('no environment can hold this variable');
  };
  const isTyped = (error: unknown): boolean => error instanceof EnvironmentError && !error.message.includes('hunter');
  return [
    ofBytes('dotenv file', samples.map(utf8Encode), read, isTyped),
    ofText('dotenv text', samples, (text) => read(Buffer.from(text)), isTyped),
  ];
}

function textTargets(): Target[] {
  return [
    ofText('receipt', ['r1:0:000000000065-3'], parseReceipt, never),
    ofText('ticket', [`r1:3:${'0'.repeat(32)}:17`], parseTicket, never),
    ofText(
      'session of an HTTP caller',
      ['0:65-3+66-1:67-9/2:65-3:', ''],
      (text) => CausalToken.parse(text, 4),
      (error) => error instanceof HttpError,
    ),
    ofText(
      'history',
      [
        'INFO  jepsen.util - 0\t:invoke\t:cas\t[1 2]\nINFO  jepsen.util - 0\t:fail\t:cas\t[1 2]\n',
        '{:process 0, :type :invoke, :f :put, :key "0", :value "x"}\n{:process 0, :type :ok, :f :put, :key "0", :value "x"}\n',
      ],
      parseHistory,
      (error) => error instanceof HistoryError,
    ),
    ofBytes('place in a log', [utf8Encode('{}')], (bytes) => tryPosition(bytes), isDecodeError),
  ];
}

/** It says itself what is none; a plain Error is its type. */
function tryPosition(bytes: Uint8Array): void {
  try {
    decodePosition(bytes);
  } catch (error) {
    if (!(error instanceof Error) || error instanceof TypeError || error instanceof RangeError) throw error;
  }
}

function jsonTargets(): Target[] {
  const peer = {
    peerProtocolVersion,
    cluster: 'skerry',
    region: 'r1',
    node: 'n2',
    replica: 7,
    partitionCount: 1,
    process: '0123456789abcdef',
  };
  const own = { ...peer, node: 'n1' as never, region: 'r1' as never, replica: replicaId(1) };
  const link = {
    linkProtocolVersion,
    cluster: 'skerry',
    region: 'r2',
    node: 'n1',
    partitionCount: 1,
    frameBytesMax: 1_000_000,
  };
  const config = {
    node: 'n1',
    region: 'r1',
    dataFolder: 'data',
    partitions: 4,
    peers: [{ node: 'n2', peerUrl: 'ws://h:1' }],
    bootstrap: ['n1', 'n2'],
    regions: [{ region: 'r2', urls: ['ws://h:2'] }],
    timing: { tickMs: 10 },
    limits: { keyBytesMax: 100 },
    link: 'nats',
    natsServers: ['nats://h:4222'],
    logLevel: 'info',
  };
  return [
    ofJson('hello of a peer', peer, (text) => readPeerHello(text, own), never),
    ofJson('hello of a link', link, (text) => readLinkHello({ [helloHeader]: text }, link as never), never),
    ofJson('answer to a ping over NATS', { node: 'n1', name: 'x', domain: null }, parsePong, never),
    ofJson(
      'configuration file',
      config,
      loadFile,
      (error) => error instanceof ConfigError || error instanceof SyntaxError,
    ),
  ];
}

/** Skips values other than objects, because the code that reads the file rejects them before `loadConfig`. */
function loadFile(text: string): void {
  const file: unknown = JSON.parse(text);
  if (typeof file === 'object' && file !== null && !Array.isArray(file))
    loadConfig({ file: file as Record<string, unknown> });
}

/** Texts of JSON: mostly valid ones with something wrong in the tree. */
function ofJson(name: string, sample: object, decode: (text: string) => unknown, isTyped: Target['isTyped']): Target {
  const asText = ofText(name, [JSON.stringify(sample)], decode, isTyped);
  return {
    ...asText,
    draw: (random) => {
      if (random.uint32() % 3 === 0) return asText.draw(random);
      const text =
        JSON.stringify(mutateTree(random, random.uint32() % 2 === 0 ? sample : mutateTree(random, sample))) ?? 'null';
      return { run: () => void decode(text), shown: text.slice(0, 2_000) };
    },
  };
}

/** Frames that are MessagePack, with something wrong in the tree. */
function ofWire(name: string, samples: readonly Uint8Array[], decode: (bytes: Uint8Array) => unknown): Target {
  return {
    name,
    isTyped: isProtocolError,
    draw: (random) => {
      const wire = unpackWire(samples[random.uint32() % samples.length] as Uint8Array);
      const bytes = packWire(mutateTree(random, wire) as Wire);
      return { run: () => void decode(bytes), shown: Buffer.from(bytes.subarray(0, 4_000)).toString('hex') };
    },
  };
}

export {
  addressLengthMax,
  exposesNatsTraffic,
  isEndpoint,
  isHttpUrl,
  isLoopbackHost,
  isSocketUrl,
  usesTls,
  withoutCredentials,
  withTls,
} from './address.ts';
export { hiddenSecret, isUnexpanded, placeholderProblem, shownName, withoutSecrets } from './secrets.ts';
export { anyAddress, tlsOnly, tlsPolicyOf, type TlsPolicy } from './tls-policy.ts';
export { base64Bytes, toBase64, urlSafe } from './base64.ts';
export { Backoff, backoffMs, outageRetryMs, type BackoffRange } from './backoff.ts';
export { assert, assertPresent, InvariantError, messageOf, unreachable, type AssertDetails } from './assert.ts';
export {
  clientId,
  isClientId,
  isName,
  nodeId,
  partitionId,
  regionId,
  replicaId,
  replicaIdMax,
  type Branded,
  type ClientId,
  type NodeId,
  type PartitionId,
  type RegionId,
  type ReplicaId,
} from './ids.ts';
export {
  ByteReader,
  ByteWriter,
  plainBytes,
  Slab,
  compareBytes,
  DecodeError,
  emptyBytes,
  equalBytes,
  fromHex,
  toHex,
} from './bytes.ts';
export {
  asciiText,
  compareText,
  isWellFormed,
  placeAt,
  readText,
  TextError,
  firstInvalidLine,
  utf8Decode,
  utf8Encode,
  utf8Length,
  withoutMark,
  writeAscii,
  shellWord,
} from './text.ts';
export { headerToken, metadataToken, subprotocolToken, tokenReadings } from './token-text.ts';
export {
  headerLimitHint,
  headerLimitProblem,
  mayRefuseHeaders,
  tokenLengthMax,
  tokenSizeProblem,
} from './token-size.ts';
export { durationText } from './duration-text.ts';
export { Fifo } from './fifo.ts';
export { crc32, hashText, mixHash } from './hash.ts';
export { interruptible } from './interruptible.ts';
export { isRecord, isTextList, jsonOrNull } from './json-values.ts';
export { endOfJsonString, fixedShapeProblem, locateJsonError, shortened } from './json-text.ts';
export { isJwt, jwtExpiryMs, unverifiedClaims } from './jwt-text.ts';
export { Latencies, Latency } from './latency.ts';
export { LinkedList, type Linked } from './linked-list.ts';
export { addTo, groupBy, partitionPoint, splitList } from './lists.ts';
export { NumberTable } from './number-table.ts';
export { withoutNested } from './prefixes.ts';
export { idlePollMs, Poll, type PollClock } from './poll.ts';
export { forEachLimited, type PoolOptions } from './pool.ts';
export { durationMsOf, parseQuantity } from './quantity.ts';
export { readProblem } from './read-problem.ts';
export {
  randomChance,
  randomFloat,
  randomHex,
  randomInt,
  randomPick,
  randomShuffle,
  SeededRandom,
  type Random,
} from './random.ts';
export { RoundTripEstimate, roundTripSampleCount, silenceAllowanceMs } from './round-trip-estimate.ts';
export { timerMsMax, withLongDelays, type SetTimer } from './long-timer.ts';
export { pathProblem } from './relative-path.ts';
export { wallMsMaxFor } from './cpu-limit.ts';
export { closeReason } from './close-reason.ts';
export { setupStepsPerTurn, TurnQueue } from './turn-queue.ts';
export { nearest, spellingOf } from './nearest.ts';
export {
  adviceOnOption,
  checkOptions,
  unknownOptionError,
  unknownOptionOf,
  unlimitedWait,
  type OptionNames,
} from './options.ts';

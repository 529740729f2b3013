export * from '@skerry/api';
export { headerLimitProblem, mayRefuseHeaders, tlsPolicyOf, tokenSizeProblem } from '@skerry/base';
export {
  isPacingMessage,
  PacedReceiver,
  PacedSender,
  pacingFeature,
  smallPieceBytes,
  smallPiecesFeature,
} from './flow/pacing.ts';
export { ProtocolError } from './wire/protocol-error.ts';
export {
  frameBytesMaxDefault,
  protocolVersion,
  type AckMessage,
  type AnswerMessage,
  type CancelMessage,
  type ClientLimits,
  type ClientMessage,
  type CreditMessage,
  type GoodbyeMessage,
  type HelloMessage,
  type Member,
  type FeaturesMessage,
  type MembersMessage,
  type PingMessage,
  type PongMessage,
  type RefusedRequest,
  type RegionClients,
  type RejectedMessage,
  type RequestId,
  type RequestMessage,
  type SeenMessage,
  type ServerMessage,
  type WelcomeMessage,
} from './wire/messages.ts';
export {
  clientFeatures,
  conditionsFeature,
  globalConditionsFeature,
  globalFeature,
  isOutdatedClient,
  knowsAddedFields,
  removalsFeature,
  knowsLaterTypes,
  knowsRemovalHeader,
  nodeFeatures,
  regionRemovedFeature,
  renewalField,
  renewalTimeIn,
} from './wire/features.ts';
export {
  isProtectedUrl,
  loginPath,
  loginTokens,
  providerFailure,
  type LoginIssuer,
  type LoginOptions,
  type LoginTokens,
} from './http/login.ts';
export {
  authorizationParameters,
  loginScopes,
  namesIssuer,
  refusesConsentPrompt,
  sendsSecretInHeader,
  standardResponse,
} from './http/login-providers.ts';
export { lifeField, lifeIn } from './wire/announced-life.ts';
export { votersField, votersIn, type AnnouncedVoters } from './wire/announced-voters.ts';
export { creditDefault, partitionOfQueue, queueOf, ShedPolicy } from './flow/admission.ts';
export { checkOperation, decodeClientFrame, decodeServerFrame, encodeFrame, isRead, isWrite } from './wire/codec.ts';
export {
  httpDeletedResponseSchema,
  httpDocumentResponseSchema,
  httpKeyResponseSchema,
  httpListResponseSchema,
  httpProblemSchema,
  httpReceiptResponseSchema,
  httpSwapBodySchema,
  httpWatchEventSchema,
  type HttpEntry,
  type HttpKeyResponse,
  type HttpDeletedResponse,
  type HttpListResponse,
  type HttpProblem,
  type HttpReceiptResponse,
  type HttpSwapBody,
  type HttpWatchEvent,
} from './http/http.ts';
export {
  httpBodySchema,
  httpConflictsResponseSchema,
  httpRegionsResponseSchema,
  httpViewSchema,
  type HttpConflictsResponse,
  type HttpRegionsResponse,
  type HttpView,
} from './http/values.ts';
export {
  httpLeaseBodySchema,
  httpTxnBodySchema,
  httpTxnResponseSchema,
  leaseHandlePattern,
  leaseTtlMsMax,
  type HttpCondition,
  type HttpLeaseResponse,
  type HttpTxnBody,
  type HttpTxnOperation,
  type HttpTxnResponse,
  type HttpTxnResult,
} from './http/transactions.ts';
export { updatedTypes, type Expiring } from './http/txn-steps.ts';
export type { HttpChange, HttpHistoryResponse, HttpRollbackResponse } from './http/history.ts';
export {
  httpSchemaBodySchema,
  type HttpSchemaBody,
  type HttpSchemaResponse,
  type HttpSchemasResponse,
  type HttpSchemaSummary,
  type HttpValidationResponse,
  type HttpViolation,
  type HttpViolationsResponse,
} from './http/schemas.ts';
export {
  httpFreezeBodySchema,
  httpGlobalProtectionBodySchema,
  httpProtectionBodySchema,
  type HttpRulesResponse,
} from './http/rules.ts';
export { checkRequestJson } from './http/request-json.ts';
export { httpValueRoutes, openApiDocument } from './openapi/openapi.ts';
export { consistentCut, type CutPoint, type PartitionHistory } from './wire/backup-cut.ts';
export { isFlags, noKey } from '@skerry/api';
export { isLagKnown, withLagKnown } from './http/region-lag.ts';

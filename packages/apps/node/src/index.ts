export { Audit, type AuditAction } from './access/audit.ts';
export { needsOperate } from './access/decide.ts';
export { CallerView, cleanupCallerOf } from './callers/caller-view.ts';
export { quote } from './callers/jwt/claims.ts';
export { explain } from './callers/jwt/explain.ts';
export {
  keySetSchema,
  issuerSchema,
  bindingSchema,
  type SigningKey,
  type IssuerRecord,
} from './callers/jwt/records.ts';
export { bindingRisks, clientSecretRisks } from './callers/jwt/risks.ts';
export { keysNamedBy } from './callers/named-keys.ts';
export {
  accessPrefix,
  schemaPrefix,
  accessEnabledKey,
  roleSchema,
  tokenRequestSchema,
  savedTokenSchema,
  roleKey,
  tokenKey,
  issuerKey,
  bindingKey,
  readRecord,
  newToken,
  type RoleRecord,
  type TokenRecord,
} from './callers/records.ts';
export { Rights, allRights, type AccessAction } from './callers/rights.ts';
export { anyone, callerKey, type Caller } from './callers/table.ts';
export { prefixWarnings, bindingWarnings, bypassWarnings, keyWarnings, lockoutWarnings } from './callers/warnings.ts';
export type { ClientSocket } from './clients/client-socket.ts';
export { countedErrorOf } from './clients/counted-error.ts';
export { rejectWithGoodbye, ClientGateway, type ConnectingClient } from './clients/gateway.ts';
export { defaultClientLimits, type ClientLimits } from './clients/limits.ts';
export { untilCaughtUp } from './lifecycle/catch-up.ts';
export { starting, awaitsCopies, type NotReadyReason } from './lifecycle/not-ready-reason.ts';
export type { ClientApi } from './lifecycle/readiness.ts';
export { TurnLoop } from './loop/loop.ts';
export type { NodeCoreLike } from './loop/core-like.ts';
export { SkerryNode, type NodeSettings, type NodeParts, type NodeNetwork } from './node.ts';
export { RulesCache } from './policies/rules-cache.ts';
export { NodeAccess, type AccessParts } from './policies/node-access.ts';
export type { RequestOwner } from './requests/open-request.ts';
export { OpenRequests } from './requests/requests.ts';
export { newClientId, ClientIdPool, type PooledWrite, type ClientIdPoolOptions } from './requests/client-id-pool.ts';
export { countdown } from './runtime/countdown.ts';
export { exitCodes, fatalOf, type Fatal } from './runtime/fatal.ts';
export type { Log } from './runtime/log.ts';
export { pollUntil } from './runtime/poll.ts';
export { readClocks, type CancelTimer, type NodeRuntime } from './runtime/runtime.ts';
export { systemRuntime } from './runtime/system-runtime.ts';
export { withPoolThread } from './runtime/thread-pool.ts';
export type { Warning } from './runtime/warning.ts';

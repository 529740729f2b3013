export { connect, connectWith, type ClientTiming, type ConnectOptions } from './connect.ts';
export type { ClientTls, Host, Runtime, Socket, SocketListener } from './host.ts';
export { Client, type RegionClient } from './client.ts';
export * from './crdts/typed-values.ts';
export { DocumentOf, type DocumentOptions, type DocumentResponse, type SaveOptions } from './crdts/document.ts';
export type { DocumentConflict, DocumentHistory, TextEdits } from '@skerry/crdt';
export { SkerryError } from './errors.ts';
export { Lease, type LeaseOptions } from './operations/lease.ts';
export { Receipt } from './operations/receipt.ts';
export type * from './responses.ts';
export { notText } from './values.ts';
export type { TxnResult, TxnStep, TxnValues, TypedTxn, TypedTxnResponse } from './operations/txn-step-types.ts';
export type { ResolvedResponse, ResolveOptions } from './operations/outcomes.ts';
export type { Committed, Txn, TxnAction, TxnCompare, TxnResponse } from './operations/txn-types.ts';
export { TxnBuilder } from './operations/txn.ts';
export type {
  BypassOptions,
  CallOptions,
  Conflict,
  ConflictPage,
  ConflictsOptions,
  ConsistencyOptions,
  DeleteOptions,
  DeletePrefixOptions,
  DeletePrefixResponse,
  Entry,
  ExpireOptions,
  ExpiryOptions,
  Followed,
  FollowOptions,
  Form,
  GetOptions,
  ListOptions,
  MessageOptions,
  Page,
  ReadOptions,
  ReceiptStatus,
  ReceiptWaitOptions,
  RegionCount,
  RegionIdentity,
  ReplicatedResponse,
  Response,
  SchemaOptions,
  SetOptions,
  StalenessOptions,
  SwapOptions,
  TxnOptions,
  UpdateOptions,
  ValueOf,
  View,
  Voters,
  ScopeOptions,
  WatchBatch,
  WatchedChange,
  WatchOptions,
  WithGlobal,
  WriteResponse,
} from './types.ts';
export type * from './operations/history-types.ts';
export type { ChangeRuleResponse, SetChangeRuleOptions } from './operations/change-rules.ts';
export { documentChange, type RestoreOptions } from './operations/restore.ts';
export type { ValueToValidate } from './operations/validate.ts';
export type {
  ChangeRule,
  ChangeRuleInput,
  ChangeRuleName,
  Freeze,
  GlobalProtection,
  Protection,
  RuleScope,
} from '@skerry/delivery-records';
export type {
  ClientLimits,
  ErrorDetails,
  HistoryStatus,
  LockRegionRule,
  Scope,
  SkippedKey,
  Validation,
  ValueChange,
  Violation,
} from '@skerry/protocol';
export type { AccessTokenSource } from './connection/access-token.ts';
export type { Coverage, WholeBatch, WholeWatch, WholeWatchOptions } from './whole-watch-types.ts';
export type { KnownRegion, OpenCall } from './connection-types.ts';
export { inCurrentRegion } from './operations/scopes.ts';

/** The members of each group that the reference lists. Add one only if an operator has a reason to change it. */
export const groupDescriptions: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  timing: {
    storageStallMs:
      'A leader steps down when its disk completes no pending write for this long, provided that another voter has a faster disk.',
    maxClockSkewMs: 'Tolerated clock skew. Larger offsets are reported, and timestamps further ahead are clamped.',
    clockJumpMsMax:
      'A running node ignores a larger forward jump of its clock, until other clocks confirm it or it has lasted for 5 to 60 minutes. A region that differs more from the median of three or more regions uses that median.',
    sessionIdleMs: 'Idle time after which a client session expires.',
    sessionIdleQuorumlessMs: 'Idle time after which a session with quorum-less writes expires.',
    tombstoneKeepMs:
      'Minimum retention of tombstones. A write that arrives after collection can restore a deleted key.',
    globalLockTtlMsMax:
      'Shortest interval between changes of the voting regions, and the longest TTL of the global lock of a 0.8 client. Use the same value on all nodes.',
    replaceAfterMs: 'With `replication` set, how long a node can be down before its replicas are rebuilt elsewhere.',
  },
  limits: {
    keyBytesMax: 'Maximum key size, up to 1,124.',
    valueBytesMax: 'Maximum value size.',
    txnOperationsMax: 'Maximum comparisons and operations in one transaction.',
    txnReadBytesMax: 'Maximum total size of the values that one transaction reads.',
    requestsOpenMax: 'Maximum requests in flight per node. Further requests fail with `OVERLOADED`.',
    queuedBytesMax: "Maximum data queued for a leader's Raft log. Further writes fail with `OVERLOADED`.",
    pendingCountMax:
      'Maximum pending writes per node and partition. Further quorum-less writes fail with `PENDING_FULL`.',
    pendingBytesMax: 'Maximum total size of those pending writes, which are also kept in memory.',
    logKeepEntries: 'Applied Raft log entries retained per partition for slow followers and resuming watches.',
    logKeepBytes:
      'Size limit for those retained entries, and per node for overwritten values that watches have yet to send. A leader retains up to 16 times as much while a follower catches up from a snapshot.',
    ledgerCountMax: 'Maximum conflict ledger records per partition. The oldest are dropped first.',
    ledgerAgeMs: 'Retention of conflict ledger records.',
    historyAgeMs: 'How long a change stays in the history.',
    historyBytesMax:
      'Size limit of the history, divided equally among the partitions. The largest prefixes lose their oldest changes first.',
    idempotencyBytesMax:
      'Size limit of the stored results of writes with an `Idempotency-Key`. Above half of it, each token may add only 1/64 of it through each node.',
    globalOutcomeBytesMax:
      'Size limit of the outcomes of global writes without an `Idempotency-Key`. Above half of it, the oldest are dropped early, but never within five minutes.',
    blindTombstonesMax:
      'Maximum tombstones per partition that deletes of absent keys leave while a region does not respond.',
    receiptCountMax: 'Number of recent receipts retained per partition.',
    watchersMax: 'Maximum watches per node.',
    regionLogBytesMax:
      'Size limit of each region log, per partition. A region that lags further catches up through anti-entropy.',
    splitAboveBytes: 'Split all partitions when any partition exceeds this size; 0 disables the check.',
    splitAboveWritesPerSecond:
      'Split all partitions when any partition averages more for a minute; 0 disables the check.',
  },
  clientLimits: {
    connectionsMax: 'Maximum WebSocket client connections per node.',
    frameBytesMax: 'Maximum frame size. Must be at least twice `limits.valueBytesMax`.',
    requestsOpenMax: 'Maximum requests in flight per connection, excluding watches.',
    watchesMax: 'Maximum watches per connection.',
    httpJsonBytesMax: 'Maximum size of a JSON request body, such as a swap.',
    idempotencyKeepMs: 'How long the region remembers the `Idempotency-Key` of an HTTP write that this node received.',
    documentWorkMsMax:
      'CPU time limit for reading or patching a document over HTTP. It also limits the wait for a worker.',
    documentMemoryBytesMax:
      'Memory limit of each of the two document workers. A low memory limit of the node lowers the default.',
    validationWorkMsMax: 'CPU time limit for checking a parsed value against its schemas.',
    validationParseMsMax: 'CPU time limit for parsing a value or compiling a schema.',
    validationMemoryBytesMax:
      'Heap limit of each of the two validation workers. A low memory limit of the node lowers the default.',
  },
};

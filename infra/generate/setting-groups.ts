/** Descriptions of the settings inside each group. `npm run generate` fails when a setting has none. */
export const groupDescriptions: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  timing: {
    tickMs: 'Length of one Raft tick.',
    heartbeatTicks: 'Interval between leader heartbeats, unless the partition is idle.',
    electionTicksMin:
      'Shortest election timeout. Timeouts grow on slow links and after failed elections. Must be at least twice `heartbeatTicks`.',
    electionTicksMax: 'Upper bound of the randomized election timeout. Must exceed `electionTicksMin`.',
    fenceGraceMs: 'How long a timed-out write waits for its fence before it returns `undecided`.',
    forwardRetryMs: 'Delay before an uncommitted request is forwarded to the leader again.',
    storageStallMs:
      'A leader steps down when its disk completes no pending write for this long, provided that another voter has a faster disk.',
    maxClockSkewMs: 'Tolerated clock skew. Larger offsets are reported, and timestamps further ahead are clamped.',
    clockJumpMsMax:
      'A running node ignores a larger forward jump of its clock, until other clocks confirm it or it has lasted for 5 to 60 minutes.',
    promotionGraceMs: 'How long other replicas wait for the originating node to commit a pending write.',
    sessionIdleMs: 'Idle time after which a client session expires.',
    sessionIdleQuorumlessMs: 'Idle time after which a session with quorum-less writes expires.',
    tombstoneKeepMs:
      'Minimum retention of tombstones. A write that arrives after collection can restore a deleted key.',
    linkHeartbeatMs:
      'Interval at which a partition leader reports new positions to other regions. Without news, it reports half as often.',
    linkRetryMs: 'Delay before a request to another region is retried.',
    globalLockTtlMsMax:
      'Longest TTL of a global lock, and the shortest interval between changes of the voting regions. Use the same value on all nodes.',
    replaceAfterMs: 'With `replication` set, how long a node can be down before its replicas are rebuilt elsewhere.',
  },
  limits: {
    keyBytesMax: 'Maximum key size, up to 1,124.',
    valueBytesMax: 'Maximum value size.',
    txnOperationsMax: 'Maximum comparisons and operations in one transaction.',
    txnReadBytesMax: 'Maximum total size of the values that one transaction reads.',
    batchCommandsMax: 'Maximum commands in one Raft log entry.',
    batchBytesMax: 'Size limit for batching commands into one Raft log entry.',
    requestsOpenMax: 'Maximum requests in flight per node. Further requests fail with `OVERLOADED`.',
    uncommittedBytesMax: "Maximum uncommitted data in a leader's Raft log.",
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
    idempotencyBytesMax: 'Size of the stored results at which a node refuses writes with a new `Idempotency-Key`.',
    receiptCountMax: 'Number of recent receipts retained per partition.',
    snapshotChunkBytes: 'Chunk size for sending snapshots. Also limits watch pages, to 256 KiB at most.',
    watchersMax: 'Maximum watches per node.',
    listLimitMax: 'Maximum keys in one page of a list.',
    regionLogBytesMax:
      'Size limit of each region log, per partition. A region that lags further catches up through anti-entropy.',
    splitAboveBytes: 'Split all partitions when any partition exceeds this size; 0 disables the check.',
    splitAboveWritesPerSecond:
      'Split all partitions when any partition averages more for a minute; 0 disables the check.',
    runsBytesMax: 'Has no effect. It is accepted so that existing settings keep working.',
  },
  clientLimits: {
    connectionsMax: 'Maximum WebSocket client connections per node.',
    frameBytesMax: 'Maximum frame size. Must be at least twice `limits.valueBytesMax`.',
    requestsOpenMax: 'Maximum requests in flight per connection, excluding watches.',
    watchesMax: 'Maximum watches per connection.',
    unreadBytesPause: 'Unread response data above which the node stops reading requests from a client.',
    unreadBytesMax: 'Unread data above which new watch events close the connection with `SLOW_CONSUMER`.',
    slowConsumerMs: 'How long reading can stay paused before the connection closes with `SLOW_CONSUMER`.',
    handshakeMs: 'Handshake timeout.',
    pingMs: 'Idle time before a ping. The connection closes after twice this time.',
    httpUnreadMs: 'How long an HTTP client can leave a response unread before it is disconnected.',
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
  peerLimits: {
    frameBytesMax:
      'Maximum size of a frame with several values. A single merged value may exceed it. Must be at least twice `limits.uncommittedBytesMax`.',
    unsentBytesMax: 'Send buffer per connection. Further messages are dropped, and Raft retries them.',
    pingMs: 'Idle time before a ping.',
    deadMs: 'A connection closes after receiving nothing for this long.',
    handshakeMs: 'Initial handshake timeout; it grows on slow links.',
    redialMsMin: 'Initial reconnect backoff.',
    redialMsMax: 'Maximum reconnect backoff.',
  },
  linkLimits: {
    frameBytesMax: 'Maximum frame size.',
    unsentBytesMax: 'Send buffer per region. Further frames are dropped. Must be at least twice `frameBytesMax`.',
    acceptedMax: 'Maximum incoming connections from one region.',
    pingMs: 'Idle time before a ping.',
    deadMs:
      'A connection counts as down after receiving nothing for this long, or for `pingMs` plus twelve round trips if that is longer. It closes when another replaces it, or 30 s later. Must be at least twice `pingMs`, in every region.',
    handshakeMs:
      'Initial timeout for connecting to one address. A long round trip or a slow response extends it, up to eight times.',
    redialMsMin: 'Initial reconnect backoff.',
    redialMsMax:
      'Maximum reconnect backoff. During a long outage, it is multiplied by the number of unreachable regions.',
  },
};

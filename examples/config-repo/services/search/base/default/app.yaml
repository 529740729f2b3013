pageSize: 20
timeoutMs: 800

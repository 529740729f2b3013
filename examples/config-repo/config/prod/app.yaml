timeoutMs: 2000
retries: 3
logLevel: info

timeoutMs: 5000
retries: 1
logLevel: debug

# Settings for outgoing HTTP calls.
connectTimeoutMs: 500
retries: 2

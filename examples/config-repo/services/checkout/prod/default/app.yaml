paymentsUrl: https://payments.example.com
timeoutMs: 2000

paymentsUrl: https://sandbox.payments.example.com
timeoutMs: 5000

# This region has its own payment provider. The file replaces default/app.yaml there, so it repeats every field.
paymentsUrl: https://eu.payments.example.com
timeoutMs: 4000

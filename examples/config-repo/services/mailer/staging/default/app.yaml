sender: orders@example.com
messagesPerMinute: 10
# Staging must never write to customers.
redirectTo: qa@example.com

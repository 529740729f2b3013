sender: orders@example.com
messagesPerMinute: 600

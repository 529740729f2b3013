level: debug
format: text

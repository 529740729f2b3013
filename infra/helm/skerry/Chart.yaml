apiVersion: v2
name: skerry
description: One region of Skerry, a multi-region key-value and configuration store
type: application
version: 0.9.0
appVersion: 0.9.0

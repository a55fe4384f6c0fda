apiVersion: v2
name: norn
description: A Valkey-compatible in-memory data server, as one server, a highly available shard or an elastic cluster
type: application
version: 0.8.0
appVersion: "0.8.0"
# For the pause before a pod stops, which needs no shell.
kubeVersion: ">=1.30.0-0"
keywords: [valkey, redis, cache, key-value]

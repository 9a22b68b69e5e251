apiVersion: v2
name: moat
description: An etcd-compatible cluster with mutual TLS, authentication and automatic membership
keywords: [etcd]
version: 0.6.0
appVersion: 0.6.0

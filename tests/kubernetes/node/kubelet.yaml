apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [192.0.2.1]
clusterDomain: cluster.local
syncFrequency: 10s # by default, a changed ConfigMap needs up to 90 s to reach a pod
protectKernelDefaults: true
failSwapOn: false
cgroupsPerQOS: false
enforceNodeAllocatable: []
evictionHard: {nodefs.available: 0%}
imageGCHighThresholdPercent: 100
localStorageCapacityIsolation: false

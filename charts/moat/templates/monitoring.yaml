{{- $name := include "moat.name" . }}
{{- $labels := .Values.monitoring.labels }}
{{- range $component, $job := dict "server" "moat" "backup" "moat-backup" }}
{{- if and $.Values.monitoring.podMonitor (or (eq $component "server") $.Values.backup.enabled) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "moat.metadata" (dict "root" $ "name" (print $name "-" $component) "labels" $labels) }}
spec:
  selector: {matchLabels: {{ include "moat.selector" (list $ $component) }}}
  podMetricsEndpoints:
    - port: metrics
      # The alerts expect these job names, members that differ only in "instance", and moat's own "endpoint".
      relabelings:
        - {targetLabel: job, replacement: {{ $job }}}
        - {targetLabel: service, replacement: {{ quote $name }}}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
        - {action: labeldrop, regex: pod|endpoint}
{{- end }}
{{- end }}
{{- if .Values.monitoring.prometheusRule }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "moat.metadata" (dict "root" $ "name" $name "labels" $labels) }}
spec:
  {{- .Files.Get "alerts.yml" | nindent 2 }}
{{- end }}

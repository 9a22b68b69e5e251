{{/* The parts that all pods share. */}}

{{/* (list $ COMPONENT): the beginning of a pod template, which ends inside "spec". */}}
{{- define "moat.pod" -}}
{{- $values := (first .).Values -}}
metadata:
  labels: {{ merge (include "moat.selector" . | fromJson) ($values.podLabels | default dict) | toJson }}
  annotations: {{ toJson $values.podAnnotations }}
spec:
  automountServiceAccountToken: false
  {{- /* A Service named etcd would add ETCD_* variables, which are settings. */}}
  enableServiceLinks: false
  securityContext: {{ toJson $values.podSecurityContext }}
  {{- range $key, $value := pick $values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
  {{- if $value }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
{{- end }}

{{/* (list $ NAME): the beginning of a container. */}}
{{- define "moat.container" -}}
{{- $ := first . -}}
- name: {{ last . }}
  image: {{ print $.Values.image.repository ":" ($.Values.image.tag | default $.Chart.AppVersion) | quote }}
  imagePullPolicy: {{ $.Values.image.pullPolicy }}
  resources: {{ eq (last .) "moat" | ternary $.Values.resources $.Values.jobResources | toJson }}
  terminationMessagePolicy: FallbackToLogsOnError
  securityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities: {drop: [ALL]}
{{- end }}

{{/* Kubernetes expands $(NAME) in arguments, unless the $ is doubled. */}}
{{- define "moat.literal" -}}
{{ replace "$" "$$" . | toJson }}
{{- end }}

{{/* (list $ KEY): the volume for a key of tls.existingSecret. 288 is the mode 0440. */}}
{{- define "moat.tlsVolume" -}}
{name: {{ last . }}, secret: {secretName: {{ include "moat.tlsSecret" . | quote }}, defaultMode: 288}}
{{- end }}

{{/* The variables with which a command logs in as this user. */}}
{{- define "moat.loginEnv" -}}
- {name: ETCDCTL_CACERT, value: /tls/{{ . }}/ca.crt}
- {name: ETCDCTL_CERT, value: /tls/{{ . }}/tls.crt}
- {name: ETCDCTL_KEY, value: /tls/{{ . }}/tls.key}
{{- end }}

{{- define "moat.claimSpec" -}}
accessModes: [ReadWriteOnce]
resources: {requests: {storage: {{ .Values.storage.size }}}}
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- $name := include "moat.name" . }}
{{- $servers := include "moat.selector" (list $ "server") }}
apiVersion: v1
kind: Service
{{ include "moat.metadata" (dict "root" $ "name" $name) }}
spec:
  selector: {{ $servers }}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380} # for --seeds
    {{- if .Values.plainHTTP }}
    - {name: client-tls, port: {{ include "moat.tlsPort" . }}}
    {{- end }}
---
apiVersion: v1
kind: Service
{{ include "moat.metadata" (dict "root" $ "name" (print $name "-headless")) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $servers }}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "moat.metadata" (dict "root" $ "name" $name) }}
spec:
  podSelector: {matchLabels: {{ $servers }}}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2380}]
      from:
        - podSelector: {matchLabels: {{ $servers }}}
        - podSelector: {matchLabels: {{ include "moat.selector" (list $ "bootstrap") }}}
    - ports: [{port: 2381}]
    - ports: [{port: 2378}, {port: 2379}]
      {{- with .Values.networkPolicy.clients }}
      from:
        {{- range list $servers (include "moat.selector" (list $ "access")) }}
        - podSelector: {matchLabels: {{ omit (fromJson .) "app.kubernetes.io/component" | toJson }}}
        {{- end }}
        {{- range . }}
        - {{ toJson . }}
        {{- end }}
      {{- end }}
{{- end }}

# One agent on each Linux node. docs/kubernetes.md says how to make the image and the Secret.
apiVersion: v1
kind: Service
metadata:
  name: memberlist
spec:
  clusterIP: None
  publishNotReadyAddresses: true # a pod is ready only after it has found another
  selector: {app: memberlist}
  ports:
    - {name: gossip, port: 7946}
    - {name: http, port: 7980}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: memberlist
spec:
  selector:
    matchLabels: {app: memberlist}
  template:
    metadata:
      labels: {app: memberlist}
    spec:
      nodeSelector: {kubernetes.io/os: linux}
      tolerations: [{operator: Exists}] # also the control plane, and every other tainted node
      terminationGracePeriodSeconds: 10
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: agent
          image: example.org/memberlist:1 # replace this
          command: [memberlist, agent]
          args:
            - -name=$(NODE)
            - -bind=$(POD_IP)
            - -join=memberlist
            - -label=$(NAMESPACE)
            - -tag=zone=$(ZONE)
            - -tag=node=$(NODE)
            - -group=zone/node
            - -hide-payloads
            - -http=:7980
            - -key-file=/etc/memberlist/keys
            - -token-file=/etc/memberlist/token
            - -json
          env:
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            # The downward API cannot read a node's labels. Kubernetes copies this one to the pod
            # only with the feature gate PodTopologyLabelsAdmission; otherwise it is empty.
            - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            - {name: XDG_RUNTIME_DIR, value: /run/agent} # a writable directory for the agent's socket
          ports:
            - {name: gossip, containerPort: 7946}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
            - {name: http, containerPort: 7980}
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 20m, memory: 64Mi} # no limit on cpu: throttling would look like latency
          securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: secret, mountPath: /etc/memberlist, readOnly: true}
            - {name: run, mountPath: /run/agent}
      volumes:
        - {name: secret, secret: {secretName: memberlist, defaultMode: 0440}}
        - {name: run, emptyDir: {medium: Memory}}

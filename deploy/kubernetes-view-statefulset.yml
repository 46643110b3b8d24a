# A StatefulSet for view/example/kubernetes, without its roster and with
#
#   view.Config{Expect: 3, Dir: "/var/lib/worker"}
#
# The votes are on persistent volumes, so after a crash any two pods resume the group, without the Kubernetes API.
# Do not use kubernetes.Roster here. Put your image below, and create the key first:
#
#   memberlist keygen | kubectl create secret generic worker --from-file=keys=/dev/stdin
apiVersion: v1
kind: Service
metadata:
  name: worker
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: worker}
  ports:
    - {name: gossip-tcp, port: 7946, protocol: TCP}
    - {name: gossip-udp, port: 7946, protocol: UDP}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: worker
spec:
  serviceName: worker
  replicas: 3 # the same as Expect
  podManagementPolicy: Parallel # no pod waits for one that cannot start
  minReadySeconds: 10 # over three times Lease: a restarted pod is in the view before the next one leaves
  selector:
    matchLabels: {app: worker}
  template:
    metadata:
      labels: {app: worker}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsUser: 65532, fsGroup: 65532}
      terminationGracePeriodSeconds: 60 # Drain plus ten times Lease
      # A pod stays pending if the only nodes without a worker are full. Two pods can share a node
      # if fewer than three nodes were available when they started.
      topologySpreadConstraints: # the loss of one node then leaves a quorum
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor # a lost or tainted node does not block the others
          labelSelector:
            matchLabels: {app: worker}
      containers:
        - name: worker
          image: example.org/worker:1 # replace this
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
          readinessProbe: # needs no other pod, so it cannot block a first start
            tcpSocket: {port: 7946}
            periodSeconds: 5
            # The kubelet may run extra probes, which shorten this delay.
            successThreshold: 3 # usually 10 s to join: before Kubernetes 1.34, Parallel rollouts ignore minReadySeconds
          volumeMounts:
            - {name: keys, mountPath: /etc/worker, readOnly: true}
            - {name: state, mountPath: /var/lib/worker}
      volumes:
        - name: keys
          secret: {secretName: worker, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: state # Dir: never restore it from a snapshot
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}

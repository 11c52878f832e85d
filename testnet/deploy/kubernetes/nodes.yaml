# The nodes. For a larger network, raise `replicas`: the next `kubectl apply` undoes a `kubectl scale`.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: node
spec:
  serviceName: nodes
  replicas: 5
  selector:
    matchLabels: {app: node}
  # All nodes start at the same time, but are updated one after the other.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  template:
    metadata:
      labels: {app: node}
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: node}
      containers:
        - name: node
          image: tallystick
          args: [node, run]
          env:
            - {name: TALLY_NETWORK, value: /etc/tally/network.toml}
            - {name: TALLY_LISTEN, value: "0.0.0.0:39740"}
            - {name: TALLY_RPC_LISTEN, value: "0.0.0.0:39741"}
            - {name: TALLY_WEB_LISTEN, value: "0.0.0.0:39742"}
            - {name: TALLY_STRATUM_LISTEN, value: "0.0.0.0:3333"}
            # Bob receives the rewards.
            - {name: TALLY_PAYOUT, value: ctally1ql4w33u6hss4k9n5rel2ajrcxc25yuk3dgyqs2stt2z8j05n9dxxq7va86j}
            - name: TALLY_MINE_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # The names under which wallets in the cluster may call it: those of the services, and its own.
            - name: TALLY_RPC_ALLOW_HOST
              value: ready-node,ready-node.tally,ready-node.tally.svc,ready-node.tally.svc.cluster.local,nodes,$(TALLY_MINE_NAME).nodes
            - name: TALLY_RPC_USER
              valueFrom: {secretKeyRef: {name: rpc, key: user}}
            - name: TALLY_RPC_PASSWORD
              valueFrom: {secretKeyRef: {name: rpc, key: password}}
          ports:
            - {name: peers, containerPort: 39740}
            - {name: peers-quic, containerPort: 39740, protocol: UDP}
            - {name: rpc, containerPort: 39741}
            - {name: web, containerPort: 39742}
            - {name: stratum, containerPort: 3333}
          # After a crash, the node may read its block files for minutes before it answers.
          startupProbe:
            tcpSocket: {port: rpc}
            periodSeconds: 2
            failureThreshold: 900
          readinessProbe:
            httpGet: {path: /health, port: web}
            periodSeconds: 5
          livenessProbe:
            tcpSocket: {port: rpc}
            periodSeconds: 20
            failureThreshold: 6
          resources:
            requests: {cpu: 50m, memory: 96Mi}
            limits: {cpu: "1", memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: network, mountPath: /etc/tally, readOnly: true}
      volumes:
        - name: network
          configMap: {name: network}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 2Gi}
---
# The name `nodes` is the seed of the network: it leads to all nodes, also to those that are not ready yet.
apiVersion: v1
kind: Service
metadata:
  name: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: node}
  ports:
    - {name: peers, port: 39740, targetPort: peers}
    - {name: peers-quic, port: 39740, targetPort: peers-quic, protocol: UDP}
    - {name: rpc, port: 39741, targetPort: rpc}
---
# Miners and wallets can use any node that is in step.
apiVersion: v1
kind: Service
metadata:
  name: ready-node
spec:
  selector: {app: node}
  ports:
    - {name: rpc, port: 39741, targetPort: rpc}
    - {name: stratum, port: 3333, targetPort: stratum}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: node
spec:
  # That is one of five nodes, and a tenth of hundreds.
  maxUnavailable: 10%
  selector:
    matchLabels: {app: node}

# kubectl apply -k . creates the stack of kubernetes.yaml, with the engines' settings that compose.yaml uses.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: firn-example
resources: [kubernetes.yaml]
images:
  - name: firn
    newName: registry.example.com/firn  # There is no public image. Name the one that you pushed.
configMapGenerator:
  - name: trino
    files: [trino/lake.properties]
  - name: spark
    files: [spark/spark-defaults.conf, spark/orders.sql]

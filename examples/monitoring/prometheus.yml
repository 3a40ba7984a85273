# Merge this into your prometheus.yml. Use one of the two jobs.
rule_files:
  - covey-alerts.yml

scrape_configs:
  # Option 1: a Prometheus on each node scrapes the local peer on loopback. Set `node` to the node's name, which the
  # alerts use. CoveyGenerationsDiffer cannot fire in this setup, and if a node dies, its Prometheus is down too.
  - job_name: covey
    static_configs:
      - targets: ["127.0.0.1:7702"]
        labels: { node: node1 }

  # Option 2: one Prometheus scrapes all nodes. On each node, set `metrics.host` to an address that Prometheus can
  # reach. That address must be in the node's certificate (`--san`), or the scrape fails. See the README.
  # Create the client certificate with `covey cluster ca issue prometheus --role operator`, and limit it to metrics with
  # `covey user add prometheus --role monitor`. Without that user, the certificate has the admin role.
  # - job_name: covey
  #   scheme: https
  #   tls_config:
  #     ca_file: /etc/prometheus/covey/ca.pem
  #     cert_file: /etc/prometheus/covey/operator.pem
  #     key_file: /etc/prometheus/covey/operator.key
  #   static_configs:
  #     - targets: ['10.0.0.1:7702']
  #       labels: { node: node1 }
  #     - targets: ['10.0.0.2:7702']
  #       labels: { node: node2 }

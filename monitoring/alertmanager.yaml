# Who is told of what, and when. The program adds the stack's receivers and a route to each.
route:
  receiver: nobody
  # Only a recovered platform has a cluster_id. By it, its old site cannot resolve its incidents.
  group_by: [alertname, cluster_id]
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 4h
  routes: []
receivers:
  - name: nobody
inhibit_rules:
  # The faults of a retired site would send people to the new one.
  - source_matchers: [alertname="SiteRetired"]
    target_matchers: [alertname!="SiteRetired"]
  # What follows from a broker that is down is no news.
  - source_matchers: [alertname="KafkaBrokerDown"]
    target_matchers: [alertname=~"KafkaFencedBroker|KafkaUnderReplicated|LoadBalancerServerDown"]

all: {DescribeConfigs: {Resources: {}}}
unknown topic: {DescribeConfigs: {Resources: [{ResourceName: missing}, {ResourceName: "a b"}]}}
unknown key: {DescribeConfigs: {Resources: {ConfigNames: [unknown]}}}
broker: {DescribeConfigs: {Resources: {ResourceType: 4, ResourceName: 1, ConfigNames: [message.max.bytes, num.partitions]}}}
listeners: {DescribeConfigs: {Resources: {ResourceType: 4, ResourceName: 1, ConfigNames: advertised.listeners}}}
documentation: {DescribeConfigs: {IncludeDocumentation: true, Resources: {ConfigNames: retention.ms}}}
other broker: {DescribeConfigs: {Resources: {ResourceType: 4, ResourceName: 9}}}
group: {DescribeConfigs: {Resources: {ResourceType: 32, ConfigNames: consumer.session.timeout.ms}}}
replace: {AlterConfigs: {Resources: {Configs: [{Name: retention.ms, Value: 7000000}, {Name: segment.ms, Value: 60000}]}}}
replace again: {AlterConfigs: {Resources: {Configs: {Name: retention.ms, Value: 8000000}}}}
validate: {AlterConfigs: {ValidateOnly: true, Resources: {Configs: {Name: retention.ms, Value: 1}}}}
replaced:
  DescribeConfigs: {IncludeSynonyms: true, Resources: {ConfigNames: [retention.ms, segment.ms]}}
  until: "Resources[$t].Configs[retention.ms].Value=8000000"
replace in unknown topic: {AlterConfigs: {Resources: {ResourceName: missing}}}
replace unknown key: {AlterConfigs: {Resources: {Configs: {Name: unknown, Value: 1}}}}
replace with null: {AlterConfigs: {ValidateOnly: true, Resources: {Configs: {Name: retention.ms}}}}
edit:
  IncrementalAlterConfigs:
    Resources:
      Configs:
        - {Name: cleanup.policy, Op: 2, Value: compact}
        - {Name: retention.ms, Op: 1}
        - {Name: max.message.bytes, Value: 2000}
edited:
  DescribeConfigs: {Resources: {ConfigNames: [cleanup.policy, retention.ms, max.message.bytes]}}
  until: "Resources[$t].Configs[max.message.bytes].Value=2000"
subtract: {IncrementalAlterConfigs: {Resources: {Configs: {Name: cleanup.policy, Op: 3, Value: compact}}}}
subtracted:
  {DescribeConfigs: {Resources: {ConfigNames: cleanup.policy}}, until: "Resources[$t].Configs[cleanup.policy].Value=delete"}
no policy: {IncrementalAlterConfigs: {ValidateOnly: true, Resources: {Configs: {Name: cleanup.policy, Op: 3, Value: delete}}}}
append to number: {IncrementalAlterConfigs: {Resources: {Configs: {Name: retention.ms, Op: 2, Value: 1}}}}
invalid value: {IncrementalAlterConfigs: {Resources: {Configs: {Name: retention.ms, Value: -2}}}}
null value: {IncrementalAlterConfigs: {Resources: {Configs: {Name: retention.ms}}}}
repeated key: {IncrementalAlterConfigs: {Resources: {Configs: [{Name: retention.ms, Value: 1}, {Name: retention.ms, Op: 1}]}}}
edit unknown key: {IncrementalAlterConfigs: {Resources: {Configs: {Name: unknown, Value: 1}}}}
delete unknown key: {IncrementalAlterConfigs: {Resources: {Configs: {Name: unknown, Op: 1}}}}
edit unknown topic: {IncrementalAlterConfigs: {Resources: {ResourceName: missing, Configs: {Name: retention.ms, Op: 1}}}}
edit broker:
  IncrementalAlterConfigs:
    {ValidateOnly: true, Resources: {ResourceType: 4, ResourceName: 1, Configs: {Name: log.retention.ms, Value: 1000}}}
more in-sync replicas than exist:
  {IncrementalAlterConfigs: {ValidateOnly: true, Resources: {Configs: {Name: min.insync.replicas, Value: 2}}}}
new key: {IncrementalAlterConfigs: {ValidateOnly: true, Resources: {Configs: {Name: remote.copy.lag.ms, Value: 0}}}}

no login: {Metadata: {Topics: []}, on: anonymous}
unknown mechanism: {SASLHandshake: {Mechanism: GSSAPI}, on: kerberos}
handshake: {SASLHandshake: {Mechanism: PLAIN}, on: raw}
no handshake: {SASLAuthenticate: {SASLAuthBytes: "\0ann\0ann-passphrase"}, on: early}
begin: {SASLHandshake: {Mechanism: PLAIN}, version: 1, on: right, quiet: true}
right password: {SASLAuthenticate: {SASLAuthBytes: "\0ann\0ann-passphrase"}, on: right}
logged in: {Metadata: {Topics: []}, on: right}
begin again: {SASLHandshake: {Mechanism: PLAIN}, version: 1, on: wrong, quiet: true}
wrong password: {SASLAuthenticate: {SASLAuthBytes: "\0ann\0wrong"}, on: wrong}
not logged in: {Metadata: {Topics: []}, on: wrong}

create: {CreateACLs: {Creations: [{}, {}, {ResourceType: 3, ResourceName: $t-, ResourcePatternType: 4, PermissionType: 2}]}}
created: {DescribeACLs: {}, until: "Resources[$t-]=present"}
match: {DescribeACLs: {ResourceName: $t-group, ResourcePatternType: 2}}
no match: {DescribeACLs: {Operation: 4}}
invalid principal: {CreateACLs: {Creations: {Principal: nobody}}}
no name: {CreateACLs: {Creations: {ResourceName: ""}}}
cluster name: {CreateACLs: {Creations: {ResourceType: 4, Operation: 8}}}
host: {CreateACLs: {Creations: {Principal: "User:other", Host: 127.0.0.9}}}
create on cluster: {CreateACLs: {Creations: {Principal: "User:other", ResourceType: 4, ResourceName: kafka-cluster, Operation: 5}}}
delete: {DeleteACLs: {Filters: [{ResourceType: 2}, {ResourceType: 3}, {ResourceType: 5}]}}

set credential: {AlterUserSCRAMCredentials: {Upsertions: {}}}
credential: {DescribeUserSCRAMCredentials: {Users: [{Name: $t}, {Name: missing}]}, until: "Results[$t].ErrorCode=NONE"}
repeated user: {DescribeUserSCRAMCredentials: {Users: [{Name: $t}, {Name: $t}]}}
invalid credentials:
  AlterUserSCRAMCredentials:
    Upsertions: [{Name: few, Iterations: 1}, {Name: many, Iterations: 99999}, {Name: odd, Mechanism: 9}, {Name: ""}, {}, {}]
delete credential: {AlterUserSCRAMCredentials: {Deletions: [{}, {Name: missing}]}}

set quota: {AlterClientQuotas: {Entries: {}}}
quota: {DescribeClientQuotas: {}, until: "Entries[0]=present"}
unknown quota: {AlterClientQuotas: {Entries: {Ops: {Key: unknown}}}}
negative quota: {AlterClientQuotas: {Entries: {Ops: {Value: -1}}}}
client quota: {AlterClientQuotas: {ValidateOnly: true, Entries: {Entity: {Type: client-id, Name: $t}}}}
request quota: {AlterClientQuotas: {ValidateOnly: true, Entries: {Ops: {Key: request_percentage, Value: 50}}}}
unknown entity: {DescribeClientQuotas: {Components: {EntityType: unknown, MatchType: 2}}}
remove quota: {AlterClientQuotas: {Entries: {Ops: {Remove: true}}}}

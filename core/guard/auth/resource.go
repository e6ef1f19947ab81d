package auth

import (
	"fmt"
	"slices"
)

// Operation is what a principal does with a resource.
type Operation string

// The operations. They have Kafka's names.
const (
	All             Operation = "all"
	Read            Operation = "read"
	Write           Operation = "write"
	Create          Operation = "create"
	Delete          Operation = "delete"
	Alter           Operation = "alter"
	Describe        Operation = "describe"
	DescribeConfigs Operation = "describe_configs"
	AlterConfigs    Operation = "alter_configs"
	ClusterAction   Operation = "cluster_action"
	IdempotentWrite Operation = "idempotent_write"
)

// Type is a kind of resource.
type Type string

// The resource types.
const (
	Topic           Type = "topic"
	View            Type = "view"
	Group           Type = "group"
	Queue           Type = "queue"
	TransactionalID Type = "transactional_id"
	Module          Type = "module"
	Pipeline        Type = "pipeline" // named after its topic
	Derivation      Type = "derivation"
	Link            Type = "link"
	Sink            Type = "sink"
	Source          Type = "source"
	Secret          Type = "secret"
	Cluster         Type = "cluster"
	Security        Type = "security" // users, tokens, ACLs and quotas
)

// operations lists the operations that exist for each type, besides All.
var operations = map[Type][]Operation{
	Topic:           {Read, Write, Create, Delete, Alter, AlterConfigs, Describe},
	View:            {Read, Alter, Delete, Describe, DescribeConfigs},
	Group:           {Read, Delete, Describe},
	Queue:           {Read, Alter, Delete, Describe},
	TransactionalID: {Write, Describe},
	Module:          {Read, Alter, Delete, Describe},
	Pipeline:        {Alter, Delete, Describe, DescribeConfigs},
	Derivation:      {Alter, Delete, Describe, DescribeConfigs},
	Link:            {Alter, Delete, Describe, DescribeConfigs},
	Sink:            {Alter, Delete, Describe, DescribeConfigs},
	Source:          {Alter, Delete, Describe, DescribeConfigs},
	Secret:          {Read, Alter, Delete, Describe},
	Cluster:         {Alter, ClusterAction, Describe},
	Security:        {Alter, Describe},
}

// unchecked lists the operations that Kafka's tools grant and no request needs. An ACL can allow them, but not deny
// them.
var unchecked = map[Type][]Operation{Topic: {DescribeConfigs}, Cluster: {DescribeConfigs, IdempotentWrite}}

// Has reports whether requests need an operation on this type.
func (t Type) Has(op Operation) bool { return op == All || t.has(op) }

// implies reports whether an ACL that allows op also allows other. An ACL that denies op denies nothing else.
func (op Operation) implies(other Operation) bool {
	switch other {
	case Describe:
		return op != Create && op != ClusterAction && op != IdempotentWrite
	case DescribeConfigs:
		return op == Alter
	}
	return false
}

// Wildcard is the name that matches all resources of a type.
const Wildcard = "*"

// Resource is the object of an operation.
type Resource struct {
	Type Type
	Name string
}

// The resources that exist once.
var (
	TheCluster  = Resource{Cluster, Wildcard}
	TheSecurity = Resource{Security, Wildcard}
)

// Named returns the resource of this type with a name.
func (t Type) Named(name string) Resource { return Resource{t, name} }

func (t Type) singleton() bool { return t == Cluster || t == Security }

func (t Type) has(op Operation) bool { return slices.Contains(operations[t], op) }

// String is such as `topic "orders"`.
func (r Resource) String() string {
	if r.Type.singleton() {
		return string(r.Type)
	}
	return fmt.Sprintf("%s %.255q", r.Type, r.Name)
}

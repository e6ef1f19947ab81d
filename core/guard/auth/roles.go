package auth

import "github.com/wasmill/wasmill/core/api"

// role is a built-in set of operations. Granting it adds ordinary ACLs, so a role never changes after it was granted.
type role struct {
	name, description string
	global            bool // applies to all names unless one is given
	operations        map[Type][]Operation
}

func each(op Operation, types ...Type) map[Type][]Operation {
	m := map[Type][]Operation{}
	for _, t := range types {
		m[t] = []Operation{op}
	}
	return m
}

var roles = func() []role {
	named := []Type{Topic, View, Group, Queue, TransactionalID, Module, Pipeline, Derivation, Link, Sink, Source, Secret}
	operator := each(Describe, named...)
	operator[Cluster], operator[Topic] = []Operation{Alter}, []Operation{Create, Alter, AlterConfigs}
	return []role{
		{"admin", "Everything, including users and ACLs", true, each(All, append(named, Cluster, Security)...)},
		{"operator", "Manage brokers, create and configure topics; no access to records", true, operator},
		{"monitor", "Read status and metrics; no access to records", true, each(Describe, append(named, Cluster)...)},
		{"developer", "Everything on the named resources", false, each(All, named...)},
		{"producer", "Write to the named topics and transactional ids", false, each(Write, Topic, TransactionalID)},
		{"consumer", "Read the named topics, views, groups and queues", false, each(Read, Topic, View, Group, Queue)},
	}
}()

// Roles describes the built-in roles.
func Roles() []api.Role {
	list := make([]api.Role, len(roles))
	for n, r := range roles {
		list[n] = api.Role{Name: r.name, Description: r.description, Operations: map[string][]string{}}
		for t, ops := range r.operations {
			for _, op := range ops {
				list[n].Operations[string(t)] = append(list[n].Operations[string(t)], string(op))
			}
		}
	}
	return list
}

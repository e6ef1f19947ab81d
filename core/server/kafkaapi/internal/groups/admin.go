package groups

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// omittedOperations is the value of AuthorizedOperations that were not asked for.
const omittedOperations = math.MinInt32

// classicHead presents any group as a classic one.
func classicHead(v *broker.GroupView) classicgroup.Head {
	if v.Kind == groupstate.Classic {
		return v.Classic
	}
	head := classicgroup.Head{State: classicgroup.Stable, ProtocolType: consumerProtocol, Protocol: assignorName(v)}
	if v.Kind == groupstate.Share {
		head.ProtocolType = string(groupstate.Share)
	}
	switch {
	case v.Count == 0:
		head.State, head.Protocol = classicgroup.Empty, ""
		if v.Kind == groupstate.Native {
			head.ProtocolType = "" // what Kafka calls a simple group, which only stores offsets
		}
	case v.Owes:
		head.State = classicgroup.Preparing
	}
	return head
}

func stateOf(v *broker.GroupView) string {
	if v.Kind == groupstate.Consumer && v.Owes {
		return "Reconciling"
	}
	return string(classicHead(v).State)
}

func (h *handlers) list(ctx context.Context, _ *wire.Request, q *kmsg.ListGroupsRequest) (kmsg.Response, error) {
	passes := func(filter []string, value string) bool {
		return len(filter) == 0 ||
			slices.ContainsFunc(filter, func(s string) bool { return strings.EqualFold(s, value) })
	}
	all, err := h.groups.List(ctx)
	out := kmsg.NewPtrListGroupsResponse()
	if out.ErrorCode = Code(err); out.ErrorCode == kerr.NotCoordinator.Code {
		out.ErrorCode = kerr.CoordinatorLoadInProgress.Code // clients ask the same broker again
	}
	for i := range all {
		v := &all[i]
		g := kmsg.ListGroupsResponseGroup{
			Group: v.Name, ProtocolType: classicHead(v).ProtocolType, GroupState: stateOf(v),
			GroupType: string(cmp.Or(v.Kind, groupstate.Classic)),
		}
		if passes(q.StatesFilter, g.GroupState) && passes(q.TypesFilter, g.GroupType) {
			out.Groups = append(out.Groups, g)
		}
	}
	return out, nil
}

// distinct removes repeated names, which would multiply the response, and keeps the order.
func distinct(names []string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(names, func(name string) bool {
		repeated := seen[name]
		seen[name] = true
		return repeated
	})
}

func operations(d *broker.GroupDescription, wanted bool) int32 {
	if !wanted {
		return omittedOperations
	}
	bits := int32(1) << kmsg.ACLOperationDescribe
	if d.MayRead {
		bits |= 1 << kmsg.ACLOperationRead
	}
	if d.MayDelete {
		bits |= 1 << kmsg.ACLOperationDelete
	}
	return bits
}

func (h *handlers) describe(
	ctx context.Context, r *wire.Request, q *kmsg.DescribeGroupsRequest,
) (kmsg.Response, error) {
	out := kmsg.NewPtrDescribeGroupsResponse()
	for _, name := range distinct(q.Groups) {
		g := kmsg.DescribeGroupsResponseGroup{Group: name, AuthorizedOperations: omittedOperations}
		d, err := h.groups.Describe(ctx, name)
		if err == nil && d.Kind == groupstate.Share {
			err = errcode.New(errcode.GroupIDNotFound, "group %q is a share group", name)
		}
		if errcode.Is(err, errcode.GroupIDNotFound) {
			if g.State = "Dead"; r.Version < 6 {
				err = nil
			}
		} else if err == nil {
			head := classicHead(&d.GroupView)
			if g.State, g.ProtocolType = string(head.State), head.ProtocolType; head.State == classicgroup.Stable {
				g.Protocol = head.Protocol
			}
			g.Members = classicMembers(&d.GroupView)
			g.AuthorizedOperations = operations(d, q.IncludeAuthorizedOperations)
		}
		g.ErrorCode, g.ErrorMessage = Code(err), message(err)
		out.Groups = append(out.Groups, g)
	}
	return out, nil
}

func classicMembers(v *broker.GroupView) (members []kmsg.DescribeGroupsResponseGroupMember) {
	for i := range v.Members {
		m := &v.Members[i]
		member := kmsg.DescribeGroupsResponseGroupMember{
			MemberID: m.ID, ProtocolMetadata: m.Metadata, MemberAssignment: m.Assignment,
		}
		if v.Kind != groupstate.Classic {
			member.ProtocolMetadata, member.MemberAssignment = embed(m)
		}
		if c := m.Kafka; c != nil {
			member.InstanceID, member.ClientID, member.ClientHost = nullable(c.Instance), c.ClientID, c.ClientHost
		}
		members = append(members, member)
	}
	return members
}

func (h *handlers) delete(ctx context.Context, _ *wire.Request, q *kmsg.DeleteGroupsRequest) (kmsg.Response, error) {
	out := kmsg.NewPtrDeleteGroupsResponse()
	for _, name := range distinct(q.Groups) {
		var err error = kerr.InvalidGroupID // forwarding would turn invalid UTF-8 into the name of another group
		if text(name) == name {
			err = h.broker.DeleteGroup(ctx, name)
		}
		out.Groups = append(out.Groups, kmsg.DeleteGroupsResponseGroup{Group: name, ErrorCode: Code(err)})
	}
	return out, nil
}
